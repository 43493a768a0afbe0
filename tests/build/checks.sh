# For the scripts beside this file: runs checks at the same time, tells which failed and counts them.
#   check NAME COMMAND...   the check passes if the command does; its output is shown only when it fails
#                           it is skipped if the command prints "skipped: REASON" and ends with status 77
#   finish WHAT             waits; prints "WHAT: N of N checks pass"; fails if one failed, and returns 77 if one was skipped
# shellcheck shell=bash

jobs_max=$(nproc)
checks_dir=$(mktemp -d)
checks_count=0
trap 'rm -rf "$checks_dir"' EXIT

check() {
    local name=$1
    shift
    while (($(jobs -rp | wc -l) >= jobs_max)); do wait -n || true; done
    checks_count=$((checks_count + 1))
    local log=$checks_dir/$checks_count
    {
        if "$@" >"$log" 2>&1 </dev/null; then
            mv "$log" "$log.pass"
        elif (($? == 77)) && grep -m 1 '^skipped: ' "$log" >"$log.reason"; then
            mv "$log.reason" "$log.skip"
            echo "$name $(<"$log.skip")"
        else
            { echo "FAIL $name" && sed -n 's/^/    /; 1,25p' "$log"; } >"$log.fail"
            cat "$log.fail"
        fi
    } &
}

finish() {
    wait
    local passed skipped
    passed=$(find "$checks_dir" -name '*.pass' | wc -l)
    skipped=$(find "$checks_dir" -name '*.skip' | wc -l)
    echo "$1: $passed of $((checks_count - skipped)) checks pass"
    ((skipped == 0)) || echo "$1: $skipped skipped"
    ((passed + skipped == checks_count && checks_count > 0)) || return 1
    ((skipped == 0)) || return 77
}
