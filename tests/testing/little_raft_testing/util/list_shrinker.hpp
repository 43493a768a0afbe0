// Shrinks a failing list. The component checks and the node's simulation use it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Removes runs of `items` as long as `fails` still holds for the rest. The runs start with a
/// length of `piece`, which is halved after each pass, and single items are tried until none can be
/// removed. No further attempt starts once `may_go_on()` returns false.
template <class X, class Fails, class MayGoOn>
void shrink_list(std::vector<X>& items, std::size_t piece, const Fails& fails,
                 const MayGoOn& may_go_on) {
    while (piece > 0) {
        const std::size_t before = items.size();
        for (std::size_t at = 0; at < items.size() && may_go_on();) {
            const std::size_t end = (std::min)(items.size(), at + piece);
            std::vector<X> rest(items.begin(), items.begin() + static_cast<std::ptrdiff_t>(at));
            rest.insert(rest.end(), items.begin() + static_cast<std::ptrdiff_t>(end), items.end());
            if (fails(rest)) {
                items = std::move(rest);
            } else {
                at += piece;
            }
        }
        if (piece > 1 || items.size() == before) piece /= 2;
    }
}

}  // namespace little_raft::testing::detail
