# For tests/run: the legs of continuous integration and of the nightly run.
#
# Nearly all the time goes into compiling. So tests/support/compiled has the kit for several tests, and every leg builds Quick.
# The sanitizers are clang's, because with sanitizers g++ compiles slowly and gives false warnings.
# shellcheck shell=bash disable=SC2034 # running.sh reads the lists.
# shellcheck source=tests/build/building.sh
source tests/build/building.sh

# Continuous integration asks whether a change has broken the product. The nightly run has the long runs, and the checks of
# the surroundings. Each run has three lists of legs:
# - The foreground has the tests with real time, which often leave a core idle.
# - The background takes the processor time that the foreground leaves. Its legs only compute, and have no timeouts.
#   They must not configure a build directory while the foreground uses it.
# - The last legs begin when the background has ended.
ci_foreground=(format lint workflows budget reference tests slow examples node-consumers starter compat upgrade asan-services
    tsan tsan-services)
ci_background=(asan-services-build tsan-services-build asan-build ratchet consumers other-hosts hygiene must-not-compile tidy)
ci_last=(asan) # It uses what the background has built.
nightly_foreground=(services plain-cmake as-users older-upgrades stores clients packages other-compilers current playground
    workloads healthy-loads sanitized-services kv-run monitoring kubernetes targets determinism traces fuzzers
    node-fuzz sanitized-kit sanitized-simulation feature-pairs volume web proxies)
nightly_background=(node-soak planted alone)
nightly_last=(node-ratchet node-loads node-large manual) # They need a quiet host.

# The leg of the background for which a leg of the foreground waits, since both use the same build directory.
declare -A built_by=([asan-services]=asan-services-build [tsan]=tsan-services-build [tsan-services]=tsan-services-build)

# Each part of a leg stops at its first error, and the later parts still run. With `||`, Bash would ignore the errors in a part.
run_each() ( # 'COMMAND ARGUMENT...'...
    set +e
    failures=0
    for part; do
        (
            set -e
            $part
        )
        failures=$((failures + ($? != 0)))
    done
    ((failures == 0))
)

# The packages that many legs need.
leg_tools() {
    need_for_build tests bench
    tests/build/need clang++ clang-rt libc++ meson patch valgrind deb:curl deb:git deb:iproute2 deb:lld deb:llvm deb:make \
        deb:libraft-dev deb:libuv1-dev
}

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
leg_node-large() { tests/bench/node/large --entries 1000000 --megabytes 200 --snapshots 1 --noisy-host; }
leg_manual() { tests/docs/long_commands; }
leg_kv-run() { examples/kv/run demo && examples/kv/run bench; }
leg_tests() { CI=true test_product quick; }
leg_slow() { tests/build/need node python3.11 sqlite3 deb:curl && CI=true test_product slow; }
leg_hygiene() { tests/build/hygiene/run; }
leg_must-not-compile() { tests/build/must_not_compile/run; }
leg_other-compilers() { COMPILER=clang++ run_each leg_hygiene leg_must-not-compile; }
leg_consumers() { run_each tests/build/consumers/{run,own_packages}; }
leg_other-hosts() { tests/build/other_hosts; }
leg_node-consumers() { build_and_test tests/node/{consumers,linking}; }
leg_packages() { run_each tests/build/packages 'build_and_test kv.packages'; }
leg_clients() { build_and_test clients; }
leg_stores() { build_and_test rocks_store sqlite_store full_volumes; }
leg_targets() { tests/build/targets/run; }
leg_lint() { tests/build/lint; }
leg_workflows() { tests/build/workflows; }
leg_reference() { tests/docs/api/run; }
leg_tidy() { tests/build/tidy; }
leg_current() { tests/build/current; }
leg_traces() { tests/build/determinism; }
leg_monitoring() { build_and_test monitoring; }
leg_playground() { examples/playground/run test; }
leg_planted() { tests/mutants/run; }
leg_alone() { tests/build/alone; }
leg_services() { KV_SECONDS=${KV_SECONDS:-60} build_and_test "${service_groups[@]}"; }

# The commands in tests/README.md. With the compiler and flags of the other legs, the objects come from the compiler cache.
leg_plain-cmake() {
    need_for_build node kv
    CXX=g++ CXXFLAGS=-O0 cmake -B .build/plain -G Ninja -DCMAKE_BUILD_TYPE=Quick -DLITTLE_RAFT_WERROR=ON
    cmake --build .build/plain -j 2 --target tests_properties
    ctest --test-dir .build/plain -L properties --output-on-failure --no-tests=error
    cmake --build .build/plain -j 2
    ctest --test-dir .build/plain -j 2 --output-on-failure
}

leg_examples() {
    need_for_build docs
    echo "$ echo +3 | examples/run"
    echo +3 | timeout 120 examples/run | tail -n 3
    tests/addons/counter_files.py examples/run
    echo "examples: 2 of 2 checks pass"
    build_and_test docs registry
}

leg_starter() {
    tests/build/need g++ clang++ cmake ninja meson pkgconf doctest rapidcheck deb:git deb:python3-yaml \
        asio boost openssl httplib fmt nlohmann-json deb:curl
    local -x PYTHONPATH=$PWD/tests/support PYTHONDONTWRITEBYTECODE=1
    /usr/bin/python3 tests/build/consumers/starter.py
    configure node
    build_targets little_raft_node_service little_raft_node_testing
    /usr/bin/python3 tests/build/consumers/service_starter.py "$build_dir"
}

# In these legs, users' projects otherwise get the engine and the simulation from tests/build/prebuilt.
leg_as-users() {
    local -x LITTLE_RAFT_AS_USERS=1
    run_each leg_examples leg_node-consumers leg_starter 'check_compatibility de9d032/stored_data'
}

check_compatibility() { # CHECK_OR_GROUP
    configure node kv
    LITTLE_RAFT_BUILD=$PWD/$build_dir tests/compat/run "$1"
}

leg_compat() { run_each 'check_compatibility compat' 'build_and_test kv_migration'; }
leg_upgrade() { check_compatibility upgrade; }
leg_older-upgrades() { run_each 'check_compatibility older-upgrades' 'build_and_test kv_upgrade'; }

leg_kubernetes() {
    configure node
    build_targets node_service node_jobs
    tests/kubernetes/run "$build_dir/tests/node/processes/node_service"
    tests/kubernetes/starter "$build_dir/tests/node/service/node_jobs"
}

leg_web() {
    configure node
    build_targets node_jobs node_ledger
    tests/node/service/web/run "$build_dir"/tests/node/service/node_{jobs,ledger}
}

leg_proxies() {
    configure node
    build_targets node_jobs
    tests/proxies/run "$build_dir/tests/node/service/node_jobs"
}

leg_workloads() {
    configure bench
    build_targets little_raft_bench
    "$build_dir/tests/bench/little_raft_bench" --once
}

# These tests and files take long with sanitizers, and mostly repeat at volume what shorter tests do. Continuous integration runs
# them without sanitizers, and the nightly run with sanitizers.
long_service_tests=(
    node.{command_lines,first_start_model,interrupted_recoveries,kills,large_state_waits_for_the_log_to_grow,members,wiped}
    node.power_{through_the_page_cache,where_direct_appends_are_not_synced,without_direct_appends} node.storage_contract
    tests/node/{nodes/two_programs.cpp,processes/rotation.py,storage/wal_crashes.cpp}
    kv.{first_start_disks,half_open,large_values,members_tls,overwrites,random_commands,snapshots,stop_all,uninvited}
    kv.{streaming_in_proportion,streaming_kills,wiped_majority,wiped_voter}
)
long_header_tests=(kit simulation example_bring_your_own_test{,_bug} growth membership pure_enumeration sessions
    disk_costs health interruptions kept_entries kept_log large_database learners snapshot_window)
# These files start many processes, which is slow with ThreadSanitizer. The tests with several nodes in a process run the same threads.
tests_with_many_processes=(tests/node/processes/{accidents,processes}.py)
simulated_loop_tests=(node_parts.{driver,driver_endings,driver_leaders,loop})

# Sets `names` to the tests of the groups, without those that the array `left_out` names.
choose_tests() { # GROUP...
    require_tests "$@" || return 1
    mapfile -t names < <(look_up 1 "$@" | grep -vxFf <(look_up 1 "${left_out[@]}"))
}

test_sanitized_node() { configure node && choose_tests node && build "${names[@]}" && run_tests "${names[@]}"; }

# The present build's kv_server under the ordinary build's tests.
test_sanitized_server() {
    configure kv
    build_targets little_raft_kv_server
    export KV_SERVER=$PWD/$build_dir/examples/kv/kv_server
    compiler=g++ sanitize='' configure kv
    build_targets kv_tests
    choose_tests kv
    run_tests "${names[@]}"
}

leg_asan-build() {
    compiler=clang++ sanitize=address,undefined stdlib=libc++ left_out=("${long_header_tests[@]}")
    configure header example_replicated_sqlite
    choose_tests unit protocol addons
    build "${names[@]}"
}

leg_asan() {
    leg_asan-build
    run_tests "${names[@]}"
}

leg_asan-services-build() {
    local programs
    compiler=clang++ sanitize=address,undefined left_out=("${long_service_tests[@]}" "${simulated_loop_tests[@]}")
    configure node kv
    choose_tests node node_parts
    mapfile -t programs < <(look_up 3 "${names[@]}")
    build_targets little_raft_kv_server "${programs[@]}"
}

leg_asan-services() {
    leg_asan-services-build
    choose_tests node_parts
    run_each "run_tests ${names[*]}" test_sanitized_node test_sanitized_server
}

leg_tsan() {
    compiler=clang++ sanitize=thread
    build_and_test start file_storage example_counter
    build answering
    run_directly answering --test-case-exclude='each call ends once*' # That property test is long, and has a single thread.
}

leg_tsan-services-build() {
    compiler=clang++ sanitize=thread left_out=("${long_service_tests[@]}" "${tests_with_many_processes[@]}")
    configure node
    choose_tests node
    build "${names[@]}"
}

# Apart from saving and loading, kv_server's threads run the node's code. So only the nightly run repeats this with it.
leg_tsan-services() {
    leg_tsan-services-build
    run_tests "${names[@]}"
}

test_services_with() { # SANITIZERS
    compiler=clang++ sanitize=$1 left_out=()
    run_each test_sanitized_node test_sanitized_server
}

leg_sanitized-services() { run_each 'test_services_with address,undefined' 'test_services_with thread'; }

test_long_header_tests_with_asan() {
    compiler=clang++ sanitize=address,undefined stdlib=libc++ build_and_test "${long_header_tests[@]}"
}

test_properties_with_asan() {
    local with_rapidcheck
    mapfile -t with_rapidcheck < <(grep -l '^#include <rapidcheck' tests/*/*.cpp | xargs basename -s .cpp)
    compiler=clang++ sanitize=address,undefined build_and_test "${with_rapidcheck[@]}"
}

test_kit_with_tsan() {
    compiler=clang++ sanitize=thread
    LITTLE_RAFT_SEED=4 LITTLE_RAFT_THREADS=3 LITTLE_RAFT_SCHEDULES=500 build_and_test swarm swarm_members explore
    compare_traces 'g++ libstdc++' 'clang++ libstdc++ thread'
}

leg_sanitized-kit() {
    local -x LITTLE_RAFT_EXPLORE='transitions=1 crashes=1' # Few states, since sanitizers make each costly.
    run_each test_long_header_tests_with_asan test_properties_with_asan test_kit_with_tsan
}

leg_determinism() { compare_traces 'g++ libstdc++' 'clang++ libc++ address,undefined'; }

compare_traces() { # 'COMPILER STDLIB [SANITIZER]'...
    local setting programs=()
    for setting; do
        read -r compiler stdlib sanitize <<<"$setting"
        configure header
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
    configure header
    build swarm swarm_members
    echo "$1 schedules, $few of them with changes of the members"
    LITTLE_RAFT_SCHEDULES=$(($1 - few)) LITTLE_RAFT_THREADS=$threads run_directly swarm
    LITTLE_RAFT_SCHEDULES=$few LITTLE_RAFT_THREADS=$threads run_directly swarm_members
}

leg_volume() {
    many_schedules 900000 3
    build message_faults
    RC_PARAMS=max_success=5000 run_directly message_faults
    build explore
    LITTLE_RAFT_EXPLORE='replicas=3 terms=2 transitions=0 crashes=0' run_directly explore
    compiler=clang++ sanitize=address,undefined stdlib=libc++ many_schedules 92000 2
}

# Other schedules each day; LITTLE_RAFT_SEED names the first one.
leg_node-soak() {
    local seed=${LITTLE_RAFT_SEED:-$(date +%Y%m%d)000000} soak longest kind status=0
    local -A seconds=([load]=200 [load-shapes]=100 [options]=200 [combined]=420 [upgrades]=200 [stragglers]=120 [timer-trials]=30
        [paused-rollouts]=30)
    build_type=Release configure node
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

# The seeds are fixed, so the result does not depend on luck.
leg_feature-pairs() {
    configure node
    build_targets node_soak
    "$build_dir/tests/node/simulation/node_soak" --all-pairs 1 20000
}

leg_healthy-loads() {
    configure node
    build_targets node_healthy_loads
    "$build_dir/tests/node/simulation/node_healthy_loads"
}

leg_sanitized-simulation() { compiler=clang++ sanitize=address,undefined build_and_test node_simulation "${simulated_loop_tests[@]}"; }

leg_fuzzers() { compiler=clang++ sanitize=address,undefined build_and_test fuzz; }

# Other random choices each day; LITTLE_RAFT_SEED repeats them.
leg_node-fuzz() {
    local names
    local -x LITTLE_RAFT_SEED=${LITTLE_RAFT_SEED:-$(date +%Y%m%d)} LITTLE_RAFT_FUZZ_SECONDS=${LITTLE_RAFT_FUZZ_SECONDS:-60}
    compiler=clang++ sanitize=address,undefined
    configure fuzz
    mapfile -t names < <(look_up 1 fuzz | grep '^node[.]')
    echo "LITTLE_RAFT_SEED=$LITTLE_RAFT_SEED"
    build_and_test "${names[@]}"
}
