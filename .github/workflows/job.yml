# The job that ci.yml and nightly.yml share.
name: Job

on:
  workflow_call:
    inputs:
      job:
        description: A job from tests/jobs.md, or all
        type: string
        required: true
      minutes:
        description: The time limit of the tests
        type: number
        required: true

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-26.04
    # The instruction counts in tests/bench were recorded with Debian 12's libraries.
    container:
      image: debian:12
      # --init reaps the servers that tests kill. Without --privileged, tests that create namespaces are skipped.
      # Docker's default of 64 MB for /dev/shm is too small for the tests.
      options: --init --privileged --shm-size 2g
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - name: Install what the actions need
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git zstd

      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The tests build earlier releases from the history.
          persist-credentials: false

      - name: Let Git read the checkout, which belongs to the host's user
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"

      - name: Install micromamba
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - name: Install GCC, CMake and Node.js
        run: tests/build/toolchain >>"$GITHUB_PATH"

      - name: Restore the compiler cache
        uses: actions/cache/restore@v6
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ccache-

      - name: Test
        run: .ci/run "$JOB"
        env:
          JOB: ${{ inputs.job }}
        timeout-minutes: ${{ inputs.minutes }} # With a limit for the whole job, the steps below would not run.

      - name: Save the compiler cache
        if: ${{ !cancelled() && inputs.job == 'all' }} # A cache for each nightly job would exceed GitHub's quota.
        uses: actions/cache/save@v6
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.run_id }}-${{ github.run_attempt }}

      - name: Keep the logs and timelines of a failure
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ inputs.job }}
          include-hidden-files: true
          path: |
            .build/logs
            .build/**/little_raft_*_*.html
