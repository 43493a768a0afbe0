# For tests/run: installs packages, and calls CMake and CTest. CMake decides which tests a name stands for, gives them the label
# "chosen", and makes the target tests_chosen build them; see tests/support/labels.cmake.
# shellcheck shell=bash

# shellcheck source=tests/build/tools_of_groups.sh
source tests/build/tools_of_groups.sh

compiler=g++ stdlib=libstdc++ std=20 build_type='' sanitize='' skipped=()
if ! command -v g++ >/dev/null && command -v clang++ >/dev/null; then compiler=clang++; fi
! command -v ccache >/dev/null || export CMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER-ccache}
export CCACHE_BASEDIR=$PWD CCACHE_DEPEND=1 # All clones share the cached objects, and a miss does not run the preprocessor twice.

join_with() { local IFS=$1 && echo "${*:2}"; }

install_packages() { # NAME...
    local name more tools=(cmake ninja doctest)
    for name; do
        read -ra more <<<"$(tools_to_build "$name")"
        tools+=("${more[@]}")
    done
    [[ $compiler != g++ && $compiler != clang++-22 ]] || tools+=("$compiler")
    if [[ $stdlib == libc++ ]]; then tools+=(libc++); else tools+=(rapidcheck); fi
    [[ -z $sanitize || $compiler != clang* ]] || tools+=(clang-rt deb:llvm-22) # Suppressions need LLVM's symbolizer.
    tests/build/need "${tools[@]}" || return 1
    command -v "$compiler" >/dev/null || usage_error "$compiler is not installed"
}

# The choice of tests is stored in the build directory, so only one run at a time may use it.
lock() {
    exec 8<"$build_dir"
    command -v flock >/dev/null || return 0
    flock -n 8 || { echo "Waiting for another run in $build_dir to finish" >&2 && flock 8; }
}
unlock() { exec 8<&-; }

# Locks build_dir, which it sets, and chooses the named tests there.
configure() { # NAME...
    build_dir=.build/$compiler-$stdlib-cxx$std-${build_type:=Quick}${sanitize:+-$sanitize}
    mkdir -p "$build_dir"
    lock
    cmake -G Ninja -S . -B "$build_dir" -DCMAKE_CXX_COMPILER="$compiler" -DCMAKE_CXX_STANDARD="$std" \
        -DCMAKE_BUILD_TYPE="$build_type" -DLITTLE_RAFT_STDLIB="$stdlib" -DLITTLE_RAFT_SANITIZE="$sanitize" \
        -DLITTLE_RAFT_CHOSEN="$(join_with ';' "$@")" -DLITTLE_RAFT_SKIPPED="$(join_with ';' "${skipped[@]}")" \
        -C tests/build/settings.cmake >"$build_dir/configure.log" </dev/null
}

choose() { # NAME...
    install_packages "$@" >&2 && configure "$@" || return 1
    [[ -s $build_dir/unknown_names.txt ]] || return 0
    grep 'left out' "$build_dir/configure.log" >&2 || true
    usage_error "no test, label or test file is called '$(<"$build_dir/unknown_names.txt")'; --list shows the tests"
}

build() { # TARGET
    echo "Building in $build_dir; the first build can take several minutes"
    cmake --build "$build_dir" -j "$(nproc)" --target "$1" </dev/null
}

# Tests kill processes and hide their output, so the sanitizers write to files, and any such file is a failure.
with_sanitizer_reports() { # COMMAND...
    local reports status=0 launcher=()
    reports=$(mktemp -d)
    # Some releases of ThreadSanitizer do not start with the address space randomization of newer kernels.
    if [[ $sanitize == *thread* ]] && setarch "$(uname -m)" -R true 2>/dev/null; then launcher=(setarch "$(uname -m)" -R); fi
    # Recording the full stack of each allocation would be slow, so a report shows only two frames of it.
    ASAN_OPTIONS=log_path=$reports/asan:malloc_context_size=2:handle_sigill=1:verify_asan_link_order=0:${ASAN_OPTIONS:-} \
        UBSAN_OPTIONS=log_path=$reports/ubsan:print_stacktrace=1 \
        TSAN_OPTIONS=log_path=$reports/tsan:suppressions=$PWD/tests/support/tsan_suppressions.txt \
        "${launcher[@]}" "$@" || status=1
    if [[ -n $(ls "$reports") ]]; then
        head -v -n 80 "$reports"/*
        status=1
    fi
    rm -r "$reports"
    return "$status"
}

# CTest runs one computing test for each core, and at the same time two tests that mostly wait.
run_tests() { # NAME...
    local cores report status=0
    choose "$@" && build tests_chosen || return 1
    cores=$(nproc)
    printf '{"version": {"major": 1, "minor": 0}, "local": [{"cores": [%s], "waiting": [%s]}]}\n' \
        "{\"id\": \"0\", \"slots\": $cores}" "{\"id\": \"0\", \"slots\": $((2 * cores))}" >"$build_dir/resources.json"
    report=$PWD/$build_dir/results.xml
    [[ -z ${LITTLE_RAFT_REPORTS:-} ]] || report=$(mktemp -p "$LITTLE_RAFT_REPORTS" XXXXXX.xml)
    with_sanitizer_reports ctest --test-dir "$build_dir" -L '^chosen$' -j $((3 * cores)) --no-tests=error --output-on-failure \
        --resource-spec-file "$PWD/$build_dir/resources.json" --output-junit "$report" </dev/null 8<&- |
        grep --line-buffered -vE '^ +Start +[0-9]+:' || status=1
    # The log also quotes the expression that matched, in which the word follows a bracket.
    grep -ahoE '(^| )skipped: .*' "$build_dir/Testing/Temporary/LastTest.log" | sed 's/^ //' | sort -u || true
    return "$status"
}

# The header's tests come first, because they need none of the node's packages. If those are missing, the node is left out,
# which counts as a failure only if the variable CI is set.
run_default_tests() {
    local status=0
    skipped+=(slow)
    install_packages header || return 1
    run_tests header || status=1
    if install_packages node && { configure node || return 1; } && [[ ! -s $build_dir/unknown_names.txt ]]; then
        run_tests node || status=1
    else
        echo "LEFT OUT: the tests of the group 'node', whose packages are missing. 'tests/run node' lists the packages."
        [[ -z ${CI:-} ]] || status=1
    fi
    ((status == 0)) || echo 'FAILED: some tests did not pass, did not build or were left out; see above.'
    return "$status"
}

list_tests() { # [NAME...]
    if (($# > 0)); then
        choose "$@" || return 1
    else
        install_packages tests >&2 || echo 'The list leaves out the tests whose packages are missing.' >&2
        choose header || return 1
    fi
    # With -V, CTest prints the labels before each name. The group is the label that remains.
    ctest --test-dir "$build_dir" -N -V ${1:+-L '^chosen$'} | awk '
        $1 == "Labels:" { for (i = 2; i <= NF; ++i) if ($i !~ /^(chosen|header|slow|nightly_only|long_with_.*|no_.*)$/) group = $i }
        /^ +Test +#[0-9]+: / { printf "%-12s %s\n", group, $3 }'
}

# Runs the program of one test without CTest, so that it can take arguments and its output is visible.
run_directly() { # TEST ARGUMENT...
    local words
    tests/build/need python3 && choose "$1" && build tests_chosen || return 1
    mapfile -t words < <(ctest --test-dir "$build_dir" -L '^chosen$' -FA '.*' --show-only=json-v1 | python3 -c '
import json, sys
tests = json.load(sys.stdin)["tests"]
if len(tests) == 1:
    properties = {each["name"]: each["value"] for each in tests[0]["properties"]}
    print(*properties["ENVIRONMENT"], *tests[0]["command"], sep="\n")')
    ((${#words[@]} > 0)) || usage_error "the arguments after -- are for one test's program, but '$1' does not name exactly one test"
    unlock
    with_sanitizer_reports env "${words[@]}" "${@:2}"
}
