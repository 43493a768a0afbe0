// The kinds of faults that a user can choose for a simulation.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "../util/supported_header.hpp"

namespace little_raft::testing {

/// The kinds of faults that a simulation injects. Messages and timers may be late in any case.
struct InjectedFaults {
    bool drop = false;        ///< Messages are lost, or damaged so that the transport drops them.
    bool duplicate = false;   ///< Messages arrive more than once.
    bool reorder = false;     ///< Messages overtake earlier messages on the same link.
    bool crash = false;       ///< Replicas die or fail to sync, lose unsynced writes, and restart.
    bool partition = false;   ///< Links fail in one direction or in both, and heal.
    bool pause = false;       ///< Replicas stop running for a while.
    bool clock_skew = false;  ///< Clocks differ, drift and jump forward.
    bool slow_disk = false;   ///< Syncs are slow, and streamed chunks are late or need a retry.

    /// Returns a value with every kind of fault turned on.
    static constexpr InjectedFaults all() { return except(0); }

    /// Returns all faults except those in the bit set `spared`; see Configuration::spared.
    static constexpr InjectedFaults except(std::uint64_t spared) {
        InjectedFaults faults;
        for (std::size_t k = 0; k < kinds().size(); ++k)
            faults.*kinds()[k].is_injected = (spared >> k & 1) == 0;
        return faults;
    }

    /// Returns the disabled faults as a bit set, in the order of the fields.
    constexpr std::uint64_t spared() const {
        std::uint64_t bits = 0;
        for (std::size_t k = 0; k < kinds().size(); ++k)
            if (!(this->*kinds()[k].is_injected)) bits |= std::uint64_t{1} << k;
        return bits;
    }

    /// "drop, reorder", "all faults" or "no faults".
    std::string to_text() const {
        if (spared() == 0) return "all faults";
        std::string text;
        for (const Kind& kind : kinds())
            if (this->*kind.is_injected) text += std::string(text.empty() ? "" : ", ") + kind.name;
        return text.empty() ? "no faults" : text;
    }

 private:
    struct Kind {
        const char* name;
        bool InjectedFaults::*is_injected;
    };
    static constexpr std::array<Kind, 8> kinds() {
        return {{{"drop", &InjectedFaults::drop},
                 {"duplicate", &InjectedFaults::duplicate},
                 {"reorder", &InjectedFaults::reorder},
                 {"crash", &InjectedFaults::crash},
                 {"partition", &InjectedFaults::partition},
                 {"pause", &InjectedFaults::pause},
                 {"clock_skew", &InjectedFaults::clock_skew},
                 {"slow_disk", &InjectedFaults::slow_disk}}};
    }
};

}  // namespace little_raft::testing
