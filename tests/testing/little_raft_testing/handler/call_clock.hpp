// The clock of a server's state machine in check_handler. A handler may react to a timeout with a
// new call, and the machine does not say which call has timed out. So the clock counts whole
// milliseconds, and its remaining ticks number the calls, which lets a deadline reveal its call.
#pragma once

#include <chrono>
#include <cstddef>
#include <vector>

#include "../util/supported_header.hpp"

namespace little_raft::testing::detail {

template <class Author>
class CallClock {
 public:
    Time now() const { return whole_ + Duration(static_cast<Duration::rep>(authors_.size())); }
    void set(Time time) { whole_ = whole_part(time); }

    /// The timeouts that have started at now() belong to `author`.
    void sign(Author* author) { authors_.push_back(author); }

    /// Returns null if the call's timeout was not a whole number of milliseconds.
    Author* author_of(Time deadline) const {
        const auto number = static_cast<std::size_t>((deadline - whole_part(deadline)).count());
        return number < authors_.size() ? authors_[number] : nullptr;
    }

 private:
    static Time whole_part(Time time) {
        return std::chrono::floor<std::chrono::milliseconds>(time);
    }

    Time whole_{};
    std::vector<Author*> authors_;
};

}  // namespace little_raft::testing::detail
