// Makes a failing list shorter. The checks of one type and the node's simulation use it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

// It has a namespace `testing` within its inline one, which must be seen first.
#include "little_raft.hpp"

namespace little_raft::testing::detail {

/// Leaves out pieces of `items` while `fails` holds for the rest. The pieces have `piece` items at
/// first, and then half as many each time. Single items are tried until none can go. No attempt
/// begins once `may_go_on()` is false.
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
