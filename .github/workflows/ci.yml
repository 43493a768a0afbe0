name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    # The instruction counts in tests/bench were recorded with Debian 12's compiler and libraries.
    container:
      image: debian:12
      # --init reaps the servers that tests kill. Without --privileged, tests that create namespaces are skipped.
      # Docker's default of 64 MB for /dev/shm is too small for the tests.
      options: --init --privileged --shm-size 2g
    timeout-minutes: 100
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - name: Install what the actions need
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git zstd

      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - name: Install micromamba
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - name: Restore the compiler cache
        uses: actions/cache/restore@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ccache-

      - name: Test
        run: .ci/run
        timeout-minutes: 90 # Less than the job's limit, so that the steps below still run.

      - name: Save the compiler cache
        if: ${{ !cancelled() }}
        uses: actions/cache/save@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.run_id }}-${{ github.run_attempt }}

      - name: Keep the logs and timelines of a failure
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs
          include-hidden-files: true
          path: |
            .build/logs
            .build/**/little_raft_*_*.html
