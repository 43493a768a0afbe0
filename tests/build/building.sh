# For tests/run: configures a build directory, builds in it, and runs its CTest tests.
# shellcheck shell=bash

# shellcheck source=tests/build/tools_of_groups.sh
source tests/build/tools_of_groups.sh

# These choose the directory.
compiler=g++ stdlib=libstdc++ std=20 build_type='' sanitize=''
if ! command -v g++ >/dev/null && command -v clang++ >/dev/null; then compiler=clang++; fi

header_groups=(properties unit protocol simulation kit addons) # The name `header` stands for these groups.
service_groups=(node kv)                                       # Their tests mostly wait.

# The tests, groups and programs that take long for what they tell a newcomer. tests/run without arguments leaves them to the leg
# `slow`.
slow_tests=(
    # Slow to compile:
    node_simulation node_loops node_real_parts node_two_programs node_power node_ledger node_json
    contracts determinism explore file_storage kit_machines kit_rapidcheck kit_users linearizability membership pure_properties
    service_mistakes sessions sessions_properties
    example_bring_your_own_test example_bring_your_own_test_bug example_replicated_sqlite
    # Slow to run:
    growth kit_members large_database pure_enumeration soak timeline
    node.{interrupted_recoveries,kills,large_state_waits_for_the_log_to_grow,stateful_set}
    kv.{large_values,members_tls,overwrites,random_commands,snapshots,snapshots_logged,stop_all,version_rules}
    kv.script_{burst,flood,limits,patterns,replay} kv.streaming_{in_proportion,kills,memory} kv.wiped_{majority,voter}
)

# Runs a command; its output is shown only if it fails.
quietly() {
    local log
    log=$(mktemp)
    if ! "$@" >"$log" 2>&1 </dev/null; then
        cat "$log"
        rm -f "$log"
        echo "Failed: $*"
        return 1
    fi
    rm -f "$log"
}

need_for_build() { # TEST_OR_GROUP...
    local name more tools=(cmake ninja doctest)
    for name; do
        read -ra more <<<"$(tools_to_build "$name")"
        tools+=("${more[@]}")
    done
    [[ $compiler =~ -[0-9]+$ ]] || tools+=("$compiler")
    if [[ $stdlib == libc++ ]]; then tools+=(libc++); else tools+=(rapidcheck); fi
    [[ -z $sanitize || $compiler != clang* ]] || tools+=(clang-rt deb:llvm) # Suppressions need its symbolizer.
    tests/build/need "${tools[@]}" || return 1
    command -v "$compiler" >/dev/null || mistake "there is no $compiler on this machine"
}

# Runs a build by ninja. Every ten seconds it says how far the build is; the build's own output is shown only if
# it fails.
with_progress() {
    local log start=$SECONDS
    log=$(mktemp)
    if ! "$@" 2>&1 </dev/null | tee "$log" | show_progress; then
        cat "$log"
        rm -f "$log"
        echo "Failed: $*"
        return 1
    fi
    rm -f "$log"
}

show_progress() {
    local line steps='' said=$SECONDS status
    while true; do
        status=0
        IFS= read -t 10 -r line || status=$?
        ((status == 0 || status > 128)) || return 0 # Above 128 is a timeout, below it the end.
        [[ ! $line =~ ^\[([0-9]+)/([0-9]+)\] ]] || steps="${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} steps"
        if ((SECONDS >= said + 10)); then
            said=$SECONDS
            echo "  ${steps:-first step} after $((SECONDS - start)) s"
        fi
    done
}

# Installs what the named tests need, and sets build_dir. The tests, files and folders in `chosen`, a list for CMake, get programs
# without the other files.
configure() { # TEST_OR_GROUP...
    need_for_build "$@" || return 1
    build_dir=.build/$compiler-$stdlib-cxx$std-$build_type${sanitize:+-$sanitize}
    local flags=() rapidcheck=ON python linker=''
    if [[ $stdlib == libc++ ]]; then
        flags+=(-stdlib=libc++)
        rapidcheck=OFF
    fi
    [[ -z $sanitize ]] || flags+=("-fsanitize=$sanitize" -fno-sanitize-recover=all -fno-omit-frame-pointer -g1)
    # Most checks are for null pointers and alignment, and to compile a message for each is slow;
    # a finding of these is an illegal instruction, at the line that the stack tells.
    [[ $sanitize != *undefined* || $compiler != clang* ]] || flags+=('-fsanitize-trap=null,alignment')
    # clang 14 compiles a check for a use after return, but by default does not run it. Leaving it out saves time.
    [[ $sanitize != *address* || $compiler != clang* || $("$compiler" -dumpversion) != 14.* ]] ||
        flags+=(-fsanitize-address-use-after-return=never)
    ! command -v ld.lld >/dev/null || linker=-fuse-ld=lld
    # The shim of a version manager would take longer to start than Python does.
    python=$(python3 -c 'import sys; print(sys.executable)' 2>/dev/null) || true
    quietly cmake -G Ninja -S . -B "$build_dir" -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_CXX_STANDARD="$std" \
        -DCMAKE_CXX_FLAGS="${flags[*]}" -DCMAKE_BUILD_TYPE="$build_type" -DCMAKE_CXX_FLAGS_QUICK=-O0 \
        -DCMAKE_EXE_LINKER_FLAGS="$linker" ${python:+"-DPython3_EXECUTABLE=$python"} -DLITTLE_RAFT_WERROR=ON \
        -DCMAKE_REQUIRE_FIND_PACKAGE_{doctest,rapidcheck}=ON -DLITTLE_RAFT_RAPIDCHECK="$rapidcheck" \
        -DLITTLE_RAFT_KV=ON -DLITTLE_RAFT_EXTENDED_TESTS=ON -DLITTLE_RAFT_CHOSEN="${chosen:-}"
}

# Of the tests with these names, or in these groups, files or folders: 0 their lines, 1 their names, 2 their groups, 3 their targets.
look_up() { # COLUMN NAME...
    local asked=" ${*:2} "
    awk -v column="$1" -v names="${asked/ header / ${header_groups[*]} }" '
        BEGIN { split(names, wanted) }
        { for (i in wanted) if ($1 == wanted[i] || $2 == wanted[i] || index($4 "/", wanted[i] "/") == 1) print $column }
    ' "$build_dir/tests.txt" | sort -u
}

build_targets() {
    with_progress nice -n "${niceness:-0}" cmake --build "$build_dir" -j "$(nproc)" --target "$@"
}

require_tests() { # TEST_OR_GROUP...
    local name
    for name; do
        [[ -n $(look_up 1 "$name") ]] || { echo "There are no tests '$name'; 'cmake $build_dir' says why" && return 1; }
    done
}

build() { # TEST_OR_GROUP...
    local targets start=$SECONDS
    mapfile -t targets < <(look_up 3 "$@")
    echo "Building $(look_up 1 "$@" | wc -l) tests in $build_dir; the first time can take minutes"
    build_targets "${targets[@]}" || return 1
    echo "Built them in $((SECONDS - start)) s"
}

# ThreadSanitizer of some releases does not start under address space randomization as newer kernels do it.
in_fixed_address_space() {
    local machine
    machine=$(uname -m)
    if [[ $sanitize == *thread* ]] && setarch "$machine" -R true 2>/dev/null; then
        setarch "$machine" -R "$@"
    else
        "$@"
    fi
}

# Tests kill processes and hide their output, so sanitizers write to files, and any such file is a failure.
with_sanitizer_reports() { # COMMAND...
    local reports status=0
    reports=$(mktemp -d)
    # Stacks of all allocations would be slow; a finding tells two frames of them.
    ASAN_OPTIONS=log_path=$reports/asan:malloc_context_size=2:handle_sigill=1:verify_asan_link_order=0:${ASAN_OPTIONS:-} \
        UBSAN_OPTIONS=log_path=$reports/ubsan:print_stacktrace=1 \
        TSAN_OPTIONS=log_path=$reports/tsan:suppressions=$PWD/tests/support/tsan_suppressions.txt \
        in_fixed_address_space "$@" || status=1
    if [[ -n $(ls "$reports") ]]; then
        head -v -n 80 "$reports"/*
        status=1
    fi
    rm -r "$reports"
    return "$status"
}

# The pattern of tests that cannot hold with a sanitizer. All sanitizers need terabytes of address space, and
# ThreadSanitizer multiplies the memory that some tests bound. It also slows the copies of large values so much that
# heartbeats are late. The control brings its own server.
# UndefinedBehaviorSanitizer probes memory through a pipe, so without a free descriptor it reports valid objects.
unfit_for_sanitizer() {
    case $sanitize in
        *thread*) echo '^kv.(control|.*_address_limit|large_values|limit_reads|limit_output|overwrites|streaming_memory|traitor)$' ;;
        ?*) echo '^kv.(control|.*_address_limit|streaming_memory)$|^node.*_without_descriptors$' ;;
    esac
}

run_tests() { # TEST_OR_GROUP...
    local groups jobs excluded status=0
    local -x ASAN_OPTIONS=${ASAN_OPTIONS:-}
    excluded=$(unfit_for_sanitizer)
    [[ -z $excluded ]] || look_up 1 "$@" | sed -nE "/$excluded/s/^/Left out under this sanitizer: /p"
    mapfile -t groups < <(look_up 2 "$@")
    need_for_groups "${groups[@]}" || return 1
    # Freed memory is kept briefly, so that the server's limits on memory can be seen.
    ! is_one_of kv "${groups[@]}" || ASAN_OPTIONS+=:quarantine_size_mb=16
    jobs=$(nproc)
    # Tests of running services mostly wait.
    [[ ! "${groups[*]} " =~ ^((node|kv|clients|kv_migration|kv_upgrade)\ )+$ ]] || jobs=$((2 * jobs))
    with_sanitizer_reports ctest --test-dir "$build_dir" --output-on-failure --no-tests=error -j "$jobs" \
        -R "^($(look_up 1 "$@" | paste -sd '|'))\$" ${excluded:+-E "$excluded"} </dev/null |
        grep --line-buffered -vE '^ +Start +[0-9]+:' || status=1
    grep -aho 'skipped: .*' "$build_dir/Testing/Temporary/LastTest.log" | sort -u || true
    return "$status"
}

build_and_test() { configure "$@" && require_tests "$@" && build "$@" && run_tests "$@"; }

# Of these groups, the tests that are among slow_tests, or the others.
tests_by_pace() { # quick_OR_slow GROUP...
    awk -v pace="$1" -v groups=" ${*:2} " -v slow=" ${slow_tests[*]} " '
        function is_in(list, word) { return index(list, " " word " ") > 0 }
        is_in(groups, $2) && (is_in(slow, $1) || is_in(slow, $2) || is_in(slow, $3)) == (pace == "slow") {
            print ($1 == $2 ? $4 : $1) # The name of the test "kit" would stand for its group.
        }
    ' "$build_dir/tests.txt"
}

# These two functions run the tests of the given pace, and add what has failed to the caller's array `failed_parts`.
test_groups() { # quick_OR_slow TITLE GROUP...
    local names
    mapfile -t names < <(tests_by_pace "$1" "${@:3}")
    ((${#names[@]} > 0)) || return 0
    echo "-- Testing $2"
    { build "${names[@]}" && run_tests "${names[@]}"; } || failed_parts+=("$2")
}

# The tests of the node's parts compile while those of the services wait.
test_services() { # quick_OR_slow GROUP...
    local services parts=() builder
    mapfile -t services < <(tests_by_pace "$@")
    ! is_one_of node "${@:2}" || mapfile -t parts < <(tests_by_pace "$1" node_parts node_simulation)
    echo "-- Testing the services: ${*:2}"
    build "${services[@]}" || { failed_parts+=('the services') && return; }
    { ((${#parts[@]} == 0)) || niceness=10 build "${parts[@]}"; } &
    builder=$!
    run_tests "${services[@]}" || failed_parts+=('the services')
    ((${#parts[@]} == 0)) || { wait "$builder" && run_tests "${parts[@]}"; } || failed_parts+=("the node's parts")
}

# The header comes first, before the packages of the services are installed. A service whose packages are missing is left out,
# which is a failure only in continuous integration.
test_product() { # quick_OR_slow
    local group failed_parts=() available=() unavailable=()
    [[ $stdlib != libc++ ]] || service_groups=(node) # The server's packages are built against libstdc++.
    configure header && require_tests header || return 1
    test_groups "$1" "Raft's properties" properties
    test_groups "$1" 'the header, the kit and the add-ons' "${header_groups[@]:1}"
    for group in "${service_groups[@]}"; do
        if ! need_for_build "$group"; then
            unavailable+=("$group")
        elif ! configure "$group"; then
            return 1
        elif require_tests "$group" && { [[ $group != node || $stdlib == libc++ ]] || require_tests tests/node/service; }; then
            available+=("$group")
        else
            unavailable+=("$group")
        fi
    done
    ((${#available[@]} == 0)) || test_services "$1" "${available[@]}"
    for group in "${unavailable[@]}"; do
        echo "LEFT OUT: the tests of the group '$group', whose packages are missing. 'tests/run $group' names the packages."
        [[ -z ${CI:-} ]] || failed_parts+=("the group '$group', which continuous integration must not leave out")
    done
    ((${#failed_parts[@]} == 0)) || { printf 'FAILED: the tests of %s\n' "${failed_parts[@]}" && return 1; }
}

# Runs the program of a built test without CTest, so that its output shows.
run_directly() { # TEST ARGUMENT...
    local words name
    tests/build/need python3 || return 1
    name=$(look_up 1 "$1")
    [[ $name != *$'\n'* ]] || mistake "arguments after -- are for one test's program, and '$1' has several tests"
    mapfile -t words < <(ctest --test-dir "$build_dir" -R "^$name\$" --show-only=json-v1 | python3 -c '
import json, sys
for test in json.load(sys.stdin)["tests"]:
    environment, = (each["value"] for each in test["properties"] if each["name"] == "ENVIRONMENT")
    print(*environment, *test["command"], sep="\n")')
    with_sanitizer_reports env "${words[@]}" "${@:2}"
}
