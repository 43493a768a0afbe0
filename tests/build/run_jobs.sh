# For tests/run: runs the jobs that jobs.sh defines, and prints their times and results.
# shellcheck shell=bash disable=SC2154 # tests/run sets `since`.

# shellcheck source=tests/build/jobs.sh
source tests/build/jobs.sh

jobs_of() { sed -n "s/^$1_\([^ (]*\)() {.*/\1/p" tests/build/jobs.sh; } # ci | nightly

is_job() { [[ $1 == all || $1 == nightly ]] || declare -F "ci_$1" >/dev/null || declare -F "nightly_$1" >/dev/null; }

# The paths in the last column of the job's row in tests/jobs.md.
# shellcheck disable=SC2016 # The backticks are Markdown.
dependencies_of() { sed -n "s/^| \`$1\` |.*|\(.*\)|$/\1/p" tests/jobs.md | grep -oE '`[^`]+`' | tr -d '`'; }

# Markdown pages count only where the table names them. Uncommitted changes count too, if Git tracks the files.
has_changed() { # JOB
    local path paths
    [[ -n $(dependencies_of "$1") ]] || return 1
    while read -r path; do
        paths=(":(glob)$path" ':!*.md')
        [[ $path != *.md ]] || paths=("$path")
        git diff --quiet "$since" -- "${paths[@]}" || return 0
    done < <(dependencies_of "$1" && dependencies_of nightly)
    return 1
}

nightly_jobs() {
    local job
    for job in $(jobs_of nightly); do
        if [[ -z $since ]] || has_changed "$job"; then echo "$job"; fi
    done
}

# A command that fails makes the job fail, but the job's remaining commands still run.
run_commands_of() ( # JOB
    local function=ci_$1 status=0
    declare -F "$function" >/dev/null || function=nightly_$1
    set -E
    trap 'status=1' ERR
    "$function"
    exit "$status"
)

count_tests() { cat .build/logs/"$1"/*.xml 2>/dev/null | grep -cE "<testcase .* status=\"($2)\""; } # JOB STATUS

# Leaves each job's output and JUnit reports in .build/logs/JOB/.
run_jobs() { # JOB...
    local job logs status elapsed user system good bad not_run table names=() passed=0 failed=0 left_out=0 TIMEFORMAT='%0R %0U %0S'
    for job; do
        case $job in
            all) mapfile -t -O "${#names[@]}" names < <(jobs_of ci) ;;
            nightly) mapfile -t -O "${#names[@]}" names < <(nightly_jobs) ;;
            *) names+=("$job") ;;
        esac
    done
    set +e
    table=$(printf '%-26s %8s %12s' job seconds 'CPU seconds')
    for job in "${names[@]}"; do
        echo "== $job"
        logs=$PWD/.build/logs/$job
        rm -rf "$logs" && mkdir -p "$logs"
        { time LITTLE_RAFT_REPORTS=$logs run_commands_of "$job" 2>&1 </dev/null | tee "$logs/output"; } 2>"$logs/time"
        status=$?
        read -r elapsed user system <"$logs/time"
        good=$(count_tests "$job" run) bad=$(count_tests "$job" fail) not_run=$(count_tests "$job" 'notrun|disabled')
        ((status == 0 || bad > 0)) || bad=1 # The job has failed outside CTest.
        if ((good + bad + not_run == 0)); then
            if grep -q '^skipped: ' "$logs/output"; then not_run=1; else good=1; fi
        fi
        passed=$((passed + good)) failed=$((failed + bad)) left_out=$((left_out + not_run))
        table+=$(printf '\n%-26s %8s %12s' "$job" "$elapsed" $((user + system)))
        ((bad == 0)) || table+="  FAILED; repeat it with: tests/run $job"
    done
    set -e
    printf '\n%s\n%-26s %8s\n' "$table" total "$SECONDS"
    echo "$passed passed, $failed failed$( ((left_out == 0)) || echo ", $left_out skipped")"
    ((failed == 0)) || exit 1
}
