name: Test

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5

      - name: Install the packages
        run: |
          sudo apt-get update
          sudo apt-get install -y libasio-dev libboost-dev libssl-dev libfmt-dev libcpp-httplib-dev nlohmann-json3-dev doctest-dev pkgconf

      - name: Build
        run: |
          cmake -B build
          cmake --build build -j 2

      - name: Test
        run: ctest --test-dir build --output-on-failure
