// expect: this type cannot be encoded, .* write void fields
// A FileStorage must not skip a snapshot that it cannot encode.
#include "examples/addons/little_raft_file_storage.hpp"

struct State {
    State() {}
    int value = 0;
};
#ifdef FIXED
void fields(auto& bytes, State& state) { bytes(state.value); }
#endif

static_assert(little_raft::SavesRaftSnapshots<little_raft::FileStorage<int>, State>);

void use(little_raft::FileStorage<int>& storage, const little_raft::Snapshot<State>& snapshot) {
    storage.save_raft_snapshot(snapshot);
}
