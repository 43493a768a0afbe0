// rocks_store with several writes in each append, for crashes.py.
#include "examples/rocks_store/store.hpp"
#include "split_store.hpp"

namespace {

/// Some commands call db(), so their writes reach the database before they end.
struct MixedStore : SplitStore<Store> {
    std::size_t apply(const Command& command, const little_raft::NodeApplyContext& context) {
        if (context.number % 2 == 0) db();
        return SplitStore::apply(command, context);
    }
};

}  // namespace

int main(int argc, char** argv) { return serve<MixedStore>(argc, argv, carry_out); }
