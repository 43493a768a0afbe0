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
  header:
    runs-on: ubuntu-26.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - name: Install micromamba
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - name: Install GCC, CMake and Node.js
        run: tests/build/toolchain >>"$GITHUB_PATH"

      - name: Run the property tests
        run: tests/run properties

      - name: Test the header, the kit and the add-ons
        run: tests/run header

  test:
    uses: ./.github/workflows/job.yml
    with:
      job: all
      minutes: 90
