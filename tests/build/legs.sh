# For tests/run: the legs of continuous integration and of the nightly run.
#
# Nearly all the time goes into compiling. One test file of middle size takes g++ 5 s at -O0, 8 s at -O1, 17 s at -O2 with
# debug information, and 67 s with the sanitizers besides; it takes clang++ 3 s at -O0 and 9 s at -O1, with the
# sanitizers 7 s and 18 s. The kit takes three times as long, so tests/support/compiled has it for several tests,
# every leg builds Quick, and the sanitizers are clang's; g++ also warns with them of what is not there.
# shellcheck shell=bash
# shellcheck source=tests/build/building.sh
source tests/build/building.sh

# Each run has three lists of legs:
# - The foreground has the tests with real time, which often leave a core idle.
# - The background takes the processor time that the foreground leaves. Its legs only compute, and have no timeouts.
#   They must not configure a build directory while the foreground uses it.
# - The last legs begin when the background has ended.
ci_foreground=(format lint workflows budget tests slow extended starter compat workloads node-ratchet current packages
    playground asan-services tsan tsan-services)
ci_background=(asan-services-build tsan-services-build asan-build ratchet consumers hygiene must-not-compile tidy)
ci_last=(asan determinism) # They use what the background has built.
nightly_foreground=(services sanitized-services kv-run monitoring kubernetes targets traces node-fuzz sanitized-kit
    sanitized-simulation volume)
nightly_background=(node-soak planted alone)
nightly_last=(node-loads node-large manual) # They measure latencies.

# The leg of the background for which a leg of the foreground waits, since both use the same build directory.
declare -A built_by=([asan-services]=asan-services-build [tsan]=tsan-services-build [tsan-services]=tsan-services-build)

leg_format() {
    tests/build/need clang-format
    local files
    mapfile -t files < <(find . -name '.?*' -prune -o \( -name '*.hpp' -o -name '*.cpp' -o -name '*.cppm' \) -print)
    clang-format-14 --dry-run -Werror "${files[@]}" && echo "format: ${#files[@]} of ${#files[@]} checks pass"
}

leg_budget() {
    tests/build/need clang-format cloc python3
    # Lines are counted as the formatter lays them out.
    clang-format-14 --dry-run -Werror little_raft.hpp
    tests/build/budget.py --self-test
    tests/build/budget.py little_raft.hpp
}

leg_ratchet() { tests/bench/ratchet; }
leg_node-ratchet() { tests/bench/node/ratchet; }
leg_node-loads() { tests/bench/node/run --rounds 1 --seconds 0.5 && tests/bench/node/overload --loads 0.5 10 100 --seconds 4; }
leg_node-large() { tests/bench/node/large --entries 1000000 --megabytes 200 --snapshots 1; }
leg_manual() { tests/docs/long_commands; }
leg_kv-run() { examples/kv/run demo && examples/kv/run bench; }
leg_tests() { test_product quick; }
leg_slow() { test_product slow; }
leg_hygiene() { tests/build/hygiene/run; }
leg_must-not-compile() { tests/build/must_not_compile/run; }
leg_consumers() { tests/build/consumers/run; }
leg_packages() { tests/build/packages; }
leg_targets() { tests/build/targets/run; }
leg_lint() { tests/build/lint; }
leg_workflows() { tests/build/workflows; }
leg_tidy() { tests/build/tidy; }
leg_current() { tests/build/current; }
leg_traces() { tests/build/determinism; }
leg_monitoring() { build_and_test monitoring; }
leg_playground() { examples/playground/run test; }
leg_planted() { tests/mutants/run; }
leg_alone() { tests/build/alone; }
leg_services() { KV_SECONDS=${KV_SECONDS:-60} build_and_test "${service_groups[@]}"; }

leg_extended() {
    configure
    require_tests clients upgrade rocks_store sqlite_store packaging docs
    build clients upgrade rocks_store sqlite_store packaging docs
    run_tests clients upgrade rocks_store sqlite_store
    leg_examples
    run_tests packaging
}

leg_examples() {
    need_for_build
    echo "$ echo +3 | examples/run"
    echo +3 | timeout 120 examples/run | tail -n 3
    tests/addons/counter_files.py examples/run
    echo "examples: 2 of 2 checks pass"
    build_and_test docs registry
}

leg_starter() {
    tests/build/need g++ clang++ cmake ninja meson pkgconf doctest rapidcheck deb:git deb:python3-yaml \
        asio openssl httplib deb:libfmt-dev deb:nlohmann-json3-dev deb:curl
    local -x PYTHONPATH=$PWD/tests/support PYTHONDONTWRITEBYTECODE=1
    /usr/bin/python3 tests/build/consumers/starter.py
    /usr/bin/python3 tests/build/consumers/service_starter.py
}

leg_compat() {
    configure
    build_targets little_raft_kv_server little_raft_node_compiled little_raft_node_testing
    LITTLE_RAFT_BUILD=$PWD/$build_dir tests/compat/run
}

leg_kubernetes() {
    configure
    build_targets node_service
    tests/kubernetes/run "$build_dir/tests/node/processes/node_service"
}

leg_workloads() {
    configure
    build_targets little_raft_bench
    "$build_dir/tests/bench/little_raft_bench" --once
}

test_sanitized_node() { # PATTERN_OF_TESTS_TO_LEAVE_OUT
    local names
    configure && require_tests node && build node || return 1
    mapfile -t names < <(look_up 1 node | grep -vxE "$1")
    run_tests "${names[@]}"
}

# The node, and the present build's kv_server under the ordinary build's tests.
test_sanitized_services() { # PATTERN_OF_TESTS_TO_LEAVE_OUT
    local status=0 names
    configure
    build_targets little_raft_kv_server
    test_sanitized_node "$1" || status=1
    export KV_SERVER=$PWD/$build_dir/examples/kv/kv_server
    compiler=g++ sanitize='' configure
    build_targets kv_tests
    mapfile -t names < <(look_up 1 kv | grep -vxE "$1")
    run_tests "${names[@]}" || status=1
    return "$status"
}

# These repeat at volume what shorter tests do, so only the nightly run repeats them with sanitizers.
long_service_tests='node.(command_lines|first_start_model|interrupted_recoveries|kills|large_state_waits_for_the_log_to_grow)'
long_service_tests+='|kv.(large_values|members_tls|snapshots|stop_all|streaming_(in_proportion|kills)|wiped_(majority|voter))'
# These run on the simulated disk in one thread, so ThreadSanitizer has nothing to find.
long_tests_without_threads='node.log_(survives_a_power_loss_at_each_step|trusts_no_failed_operation|warns_of_no_torn_write_after_a_kill)'

# These compile the kit for types of their own or run it for long, so only the nightly run repeats them with sanitizers.
kit_tests=(kit explore example_bring_your_own_test example_bring_your_own_test_bug membership sessions soak)

# Sets asan_tests. The node's parts have their sanitizers in asan-services, and its simulation in sanitized-simulation.
leg_asan-build() {
    compiler=clang++ sanitize=address,undefined stdlib=libc++
    configure
    mapfile -t asan_tests < <(look_up 1 "${header_groups[@]}" | grep -vxFf <(look_up 1 "${kit_tests[@]}" node_parts node_simulation))
    build "${asan_tests[@]}"
}

leg_asan() {
    leg_asan-build
    run_tests "${asan_tests[@]}"
}

leg_asan-services-build() {
    local programs
    compiler=clang++ sanitize=address,undefined
    configure
    require_tests node node_parts fuzz
    mapfile -t programs < <(look_up 3 node node_parts fuzz)
    build_targets little_raft_kv_server "${programs[@]}"
}

leg_asan-services() {
    leg_asan-services-build
    run_tests fuzz node_parts
    test_sanitized_services "$long_service_tests"
}

leg_tsan() {
    compiler=clang++ sanitize=thread
    build_and_test start file_storage example_counter
}

leg_tsan-services-build() {
    compiler=clang++ sanitize=thread
    configure
    build node
}

# Apart from saving and loading, kv_server's threads run the node's code. So only the nightly run repeats this with it.
leg_tsan-services() {
    compiler=clang++ sanitize=thread
    test_sanitized_node "$long_service_tests|$long_tests_without_threads"
}

leg_sanitized-services() {
    (compiler=clang++ sanitize=address,undefined && test_sanitized_services '')
    (compiler=clang++ sanitize=thread && test_sanitized_services '')
}

leg_sanitized-kit() {
    local -x LITTLE_RAFT_EXPLORE='transitions=1 crashes=1' # Few states, since sanitizers make each costly.
    compiler=clang++ sanitize=address,undefined stdlib=libc++ build_and_test "${kit_tests[@]}"
    local with_rapidcheck
    mapfile -t with_rapidcheck < <(grep -l '^#include <rapidcheck' tests/*/*.cpp | xargs basename -s .cpp)
    compiler=clang++ sanitize=address,undefined build_and_test "${with_rapidcheck[@]}"
    compiler=clang++ sanitize=thread
    LITTLE_RAFT_SEED=4 LITTLE_RAFT_THREADS=3 LITTLE_RAFT_SCHEDULES=500 build_and_test swarm swarm_members explore
    compare_traces 'g++ libstdc++' 'clang++ libstdc++ thread'
}

# The builds of tests and asan have the kit compiled already.
leg_determinism() { compare_traces 'g++ libstdc++' 'clang++ libc++ address,undefined'; }

compare_traces() { # 'COMPILER STDLIB [SANITIZER]'...
    local setting programs=()
    for setting; do
        read -r compiler stdlib sanitize <<<"$setting"
        configure
        build determinism
        programs+=("$build_dir/tests/determinism")
    done
    in_fixed_address_space tests/build/determinism "${programs[@]}"
}

# More than the tests run by themselves, and others, by another seed; in a fifth of them members change.
many_schedules() { # NUMBER SEED
    local few=$(($1 / 5)) threads
    local -x LITTLE_RAFT_SEED=$2
    threads=$(nproc)
    configure
    build swarm swarm_members
    echo "$1 schedules, $few of them with changes of the members"
    LITTLE_RAFT_SCHEDULES=$(($1 - few)) LITTLE_RAFT_THREADS=$threads run_directly swarm
    LITTLE_RAFT_SCHEDULES=$few LITTLE_RAFT_THREADS=$threads run_directly swarm_members
}

leg_volume() {
    many_schedules 900000 3
    build explore
    LITTLE_RAFT_EXPLORE='replicas=3 terms=2 transitions=0 crashes=0' run_directly explore
    compiler=clang++ sanitize=address,undefined stdlib=libc++ many_schedules 92000 2
}

# Other schedules each day; LITTLE_RAFT_SEED names the first one.
leg_node-soak() {
    local seed=${LITTLE_RAFT_SEED:-$(date +%Y%m%d)000000} soak longest kind status=0
    local -A seconds=([load]=200 [load-shapes]=100 [options]=300 [upgrades]=300 [stragglers]=120 [timer-trials]=30 [paused-rollouts]=30)
    build_type=Release configure
    build_targets node_soak
    soak=$build_dir/tests/node/simulation/node_soak
    # A soak has one thread, and counts processor seconds. The longest soak runs beside the others.
    ("$soak" "$seed" 1000000 1080 2>&1 | sed -u 's/^/plain: /') &
    longest=$!
    for kind in "${!seconds[@]}"; do
        "$soak" "--$kind" "$seed" 1000000 "${seconds[$kind]}" 2>&1 | sed -u "s/^/$kind: /" || status=1
    done
    wait "$longest" || status=1
    return "$status"
}

leg_sanitized-simulation() { compiler=clang++ sanitize=address,undefined build_and_test node_simulation; }

# Other random choices each day; LITTLE_RAFT_SEED repeats them.
leg_node-fuzz() {
    local names
    local -x LITTLE_RAFT_SEED=${LITTLE_RAFT_SEED:-$(date +%Y%m%d)} LITTLE_RAFT_FUZZ_SECONDS=${LITTLE_RAFT_FUZZ_SECONDS:-60}
    compiler=clang++ sanitize=address,undefined
    configure
    mapfile -t names < <(look_up 1 fuzz | grep '^node[.]')
    echo "LITTLE_RAFT_SEED=$LITTLE_RAFT_SEED"
    build_and_test "${names[@]}"
}

# ----- Running legs ------------------------------------------------------------------------------

# The checks of which a leg's output tells: "PASSED ALL".
count_checks() { # LOG
    local good=0 all=0 these of
    while read -r these of; do
        good=$((good + these)) all=$((all + of))
    done < <(sed -nE -e 's/^[a-z-]+: ([0-9]+) of ([0-9]+) checks pass$/\1 \2/p' \
        -e 's/^.* tests passed, ([0-9]+) tests? failed out of ([0-9]+)$/\2-\1 \2/p' \
        -e 's/^([0-9]+) passed, ([0-9]+) failed$/\1 \1+\2/p' "$1")
    echo "$good $all"
}

# Leaves "STATUS SECONDS PROCESSOR_SECONDS" in .build/logs/LEG.result. In a subshell, `time` does not count the
# background, which may end meanwhile.
run_leg() ( # LEG
    local log=.build/logs/$1 status elapsed user system TIMEFORMAT='%0R %0U %0S'
    echo "== $1"
    # A leg changes the variables of its own shell only, and stops at its first error.
    set +e
    {
        time (
            set -e
            "leg_$1"
        ) 2>&1 | tee "$log"
        status=${PIPESTATUS[0]}
    } 2>"$log.time"
    set -e
    read -r elapsed user system <"$log.time"
    echo "$status $elapsed $((user + system))" >"$log.result"
    if ((status == 0)); then echo "== $1 passed in $elapsed s"; else echo "== $1 FAILED (again: tests/run $1)"; fi
    echo
)

summarize() { # LEG...
    local leg status elapsed processor good all not_run passed=0 failed=0 skipped=0
    printf '%-18s %8s %12s\n' leg seconds 'processor s'
    for leg; do
        read -r status elapsed processor <".build/logs/$leg.result"
        read -r good all <<<"$(count_checks ".build/logs/$leg")"
        ((status == 0 || good < all)) || all=$((good + 1))
        ((status != 0 || all > 0)) || good=1 all=1
        not_run=$(grep -ac '[*]Skipped ' ".build/logs/$leg" || true) # CTest counts these as passed.
        passed=$((passed + good - not_run)) failed=$((failed + all - good)) skipped=$((skipped + not_run))
        printf '%-18s %8s %12s %s\n' "$leg" "$elapsed" "$processor" "$( ((good == all)) || echo FAILED)"
    done
    echo "$SECONDS s in all"
    ((skipped == 0)) || echo "$skipped skipped"
    echo "$passed passed, $failed failed"
    ((failed == 0))
}

wait_for_background_leg() { # LEG PROCESS_OF_BACKGROUND
    until grep -qaE "^== $1 (passed|FAILED)" .build/logs/background || ! kill -0 "$2" 2>/dev/null; do sleep 1; done
}

run_legs() { # LEG_OR_all_OR_nightly...
    local leg foreground=() background=() last=() legs process
    for leg; do
        case $leg in
            all) foreground+=("${ci_foreground[@]}") background+=("${ci_background[@]}") last+=("${ci_last[@]}") ;;
            nightly) foreground+=("${nightly_foreground[@]}") background+=("${nightly_background[@]}") last+=("${nightly_last[@]}") ;;
            *) foreground+=("$leg") ;;
        esac
    done
    legs=("${foreground[@]}" "${background[@]}" "${last[@]}")
    mkdir -p .build/logs
    : >.build/logs/background
    for leg in "${legs[@]}"; do echo 1 0 0 >".build/logs/$leg.result" && : >".build/logs/$leg"; done # Until it ends.
    # An installation at low priority would hold up the others.
    if ((${#background[@]} > 0)); then
        need_for_build
        tests/build/need clang++ clang-rt libc++ meson patch valgrind deb:llvm deb:nlohmann-json3-dev deb:libraft-dev \
            deb:libuv1-dev
        # If this package is not available, only its leg fails.
        if is_one_of tidy "${background[@]}"; then tests/build/need deb:clang-tidy-22 || true; fi
    fi
    (
        self=$BASHPID
        renice -n 19 -p "$self" >/dev/null
        for leg in "${background[@]}"; do run_leg "$leg"; done
    ) >>.build/logs/background 2>&1 &
    process=$!
    for leg in "${foreground[@]}"; do
        if is_one_of "${built_by[$leg]:-}" "${background[@]}"; then wait_for_background_leg "${built_by[$leg]}" "$process"; fi
        run_leg "$leg"
    done
    wait
    cat .build/logs/background
    for leg in "${last[@]}"; do run_leg "$leg"; done
    summarize "${legs[@]}"
}
