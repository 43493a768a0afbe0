// The bugs that a visitor can plant. build.py weaves these patches of tests/mutants into a copy of
// the header, in which LITTLE_RAFT_PLANTED chooses between the patched and the shipped function.
#pragma once

#include <array>

namespace playground {

struct Bug {
    const char* patch;
    const char* name;
    const char* consequence;
};

/// They are numbered from 1.
inline constexpr std::array<Bug, 3> bugs = {{
    {.patch = "second_vote_in_a_term",
     .name = "Vote twice in a term",
     .consequence = "With second votes, two candidates can both win the same term."},
    {.patch = "commits_older_terms_by_counting",
     .name = "Commit old terms by counting",
     .consequence = "A later leader can still overwrite an entry that was committed this way."},
    {.patch = "read_without_round",
     .name = "Read without asking a majority",
     .consequence = "A leader that was replaced without noticing answers with old values."},
}};

inline int planted_bug = 0;  ///< 0: none.

}  // namespace playground

#define LITTLE_RAFT_PLANTED(number) (::playground::planted_bug == (number))
