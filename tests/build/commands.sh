# For tests/run: the commands, which run one program in the foreground instead of a set of tests.
# shellcheck shell=bash disable=SC2317 # The functions are called by their names.

# budget and reference take no arguments, so they are tests if other names follow.
is_command() { # WORD ARGUMENT...
    case $1 in
        soak | explore | mutants | bench) return 0 ;;
        budget | reference) [[ $# == 1 || $2 == --help || $2 == -h ]] ;;
        *) return 1 ;;
    esac
}

# If the arguments ask for help, prints the standard input and exits.
offer_help() { [[ " $* " != *' --help '* && " $* " != *' -h '* ]] || exec cat; }

command_mutants() { tests/build/need python3 && exec tests/mutants/run "$@"; }

command_budget() {
    offer_help "$@" <<<"Usage: tests/run budget

Prints the header's size, and checks that its functions are short, that its interface is unchanged, and that each deviation from
the paper has a test."
    tests/build/need python3 && exec tests/build/budget.py little_raft.hpp
}

command_reference() {
    offer_help "$@" <<<"Usage: tests/run reference

Builds the API reference in .build/reference/html with Doxygen, and checks that each public name has a comment."
    exec tests/docs/api/run
}

command_soak() {
    offer_help "$@" <<'END'
Usage: tests/run [OPTION...] soak [--minutes N] [--seed S] [--threads N]

Runs random fault schedules until the time is up or an invariant is violated, and then prints the shortest schedule it can find
that violates it. Options before the word soak are those of tests/run; the default build type is Release.

  --minutes N   how long to run; the default is one round of a few thousand schedules
  --seed S      repeats a run, whose seed is printed first
  --threads N   how many schedules run at once; the default is one for each core
END
    local words option value i
    read -ra words <<<"${*/=/ }"
    for ((i = 0; i < ${#words[@]}; i += 2)); do
        # shellcheck disable=SC2034 # require_value reads it.
        option=${words[i]} value=${words[i + 1]:-}
        case $option in
            --minutes) require_value '[0-9]+(\.[0-9]+)?' 'a number' ;;
            --seed | --threads) require_value '[0-9]{1,19}' 'a number' ;;
            *) usage_error "soak has no option '$option'" ;;
        esac
    done
    build_type=${build_type:-Release} run_directly soak "${words[@]}"
}

command_explore() {
    offer_help "$@" <<'END'
Usage: tests/run [OPTION...] explore [NAME=NUMBER...] [ARGUMENT...]

Checks every interleaving of messages, timeouts, crashes, writes and membership changes in a small cluster, within given bounds.
If some state violates an invariant, it prints the shortest path to that state. Any number of messages may be in flight, and each
may arrive at any time, more than once, or never. The bounds are optional, and look like this:

  tests/run explore replicas=3 terms=2 transitions=1 crashes=0
  tests/run explore replicas=3 newcomers=1 terms=1 transitions=0 crashes=0 changes=1

They reach the program in the variable LITTLE_RAFT_EXPLORE. Other arguments go to doctest. Options before the word explore are
those of tests/run; the default build type is Release.
END
    local word bounds=() others=()
    for word; do
        if [[ $word =~ ^[a-z_]+=[0-9]+$ ]]; then
            grep -q "{\"${word%%=*}\", &Bounds::" tests/testing/little_raft_testing/search/explore.hpp || usage_error "explore has no bound '${word%%=*}'"
            bounds+=("$word")
        elif [[ $word == -* ]]; then
            others+=("$word")
        else
            usage_error "explore takes bounds as NAME=NUMBER, not '$word'"
        fi
    done
    ((${#bounds[@]} == 0)) || export LITTLE_RAFT_EXPLORE="${bounds[*]}"
    build_type=${build_type:-Release} run_directly explore "${others[@]}"
}

command_bench() {
    offer_help "$@" <<'END'
Usage: tests/run [OPTION...] bench [ARGUMENT...]

Measures replication against the cost of moving the same data without consensus, and prints a table that tests/bench/README.md
explains. It takes a few minutes, and needs an otherwise idle machine. The arguments go to Google Benchmark:

  tests/run bench --benchmark_filter=^A/

With --once as the last argument, each workload is measured once instead of five times. Options before the word bench are those
of tests/run; the default build type is Release.
END
    build_type=${build_type:-Release}
    install_packages bench && configure && build little_raft_bench || return 1
    unlock
    # shellcheck disable=SC2154 # configure sets it.
    exec "$build_dir/tests/bench/little_raft_bench" "$@"
}
