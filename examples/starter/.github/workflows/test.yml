name: Test

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    env:
      # Set these two variables in your repository's settings, or write their values here.
      LITTLE_RAFT: ${{ vars.LITTLE_RAFT }} # the git URL of little_raft
      REVISION: ${{ vars.LITTLE_RAFT_REVISION }} # a commit or tag
      LITTLE_RAFT_TIMELINE_DIR: ${{ github.workspace }}/timelines
    steps:
      - uses: actions/checkout@v5

      - name: Install doctest and rapidcheck
        run: sudo apt-get update && sudo apt-get install -y doctest-dev librapidcheck-dev

      - name: Build
        run: |
          cmake -B build -DLITTLE_RAFT="$LITTLE_RAFT" -DREVISION="$REVISION"
          cmake --build build

      - name: Test
        run: ctest --test-dir build --output-on-failure

      - name: Keep the timeline of a failure
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: timelines
          path: ${{ env.LITTLE_RAFT_TIMELINE_DIR }}
          if-no-files-found: ignore
