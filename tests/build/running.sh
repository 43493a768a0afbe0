# For tests/run: runs legs, and prints their times and results.
# shellcheck shell=bash
# shellcheck source=tests/build/legs.sh
source tests/build/legs.sh

# The checks of which a leg's output tells: "PASSED FAILED SKIPPED". CTest's last line counts skipped tests as passed.
count_checks() { # LOG
    awk '
        /^[a-z-]+: [0-9]+ of [0-9]+ checks pass$/ { passed += $2; failed += $4 - $2 }
        /^[a-z-]+: [0-9]+ skipped$/ { skipped += $2 }
        /^[0-9]+% tests passed, [0-9]+ tests? failed out of [0-9]+$/ { passed += $NF - $4; failed += $4 }
        /[*]Skipped / { passed -= 1; skipped += 1 }
        /^[0-9]+ passed, [0-9]+ failed$/ { passed += $1; failed += $3 }
        END { print passed + 0, failed + 0, skipped + 0 }
    ' "$1"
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

print_row() { printf '%-22s %8s %12s %s\n' "$@"; }

summarize() { # LEG...
    local leg status elapsed processor good bad not_run remark passed=0 failed=0 skipped=0 processor_sum=0
    print_row leg seconds 'processor s'
    for leg; do
        read -r status elapsed processor <".build/logs/$leg.result"
        read -r good bad not_run <<<"$(count_checks ".build/logs/$leg")"
        ((status == 0 || bad > 0)) || bad=1
        ((good + bad + not_run > 0)) || good=1 # A leg that counts nothing is a single check.
        passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + not_run))
        processor_sum=$((processor_sum + processor))
        remark=''
        ((not_run == 0)) || remark="$not_run skipped"
        ((bad == 0)) || remark=FAILED
        print_row "$leg" "$elapsed" "$processor" "$remark"
    done
    print_row 'in all' "$SECONDS" "$processor_sum"
    echo "$passed passed, $failed failed$( ((skipped == 0)) || echo ", $skipped skipped")"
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
    if ((${#background[@]} > 0)); then
        leg_tools # An installation at low priority would hold up the foreground.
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
