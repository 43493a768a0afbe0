name: Test

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-26.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7

      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - name: Install GCC and CMake
        run: |
          micromamba create -y -p ~/gcc -c conda-forge gxx=16
          micromamba create -y -p ~/cmake -c conda-forge cmake=4.4
          echo ~/cmake/bin >>"$GITHUB_PATH"
          # These options let conda-forge's GCC use the system's libraries.
          echo "CXX=$HOME/gcc/bin/g++ --sysroot=/ -B/usr/lib/x86_64-linux-gnu -idirafter /usr/include/x86_64-linux-gnu" >>"$GITHUB_ENV"

      - name: Install the packages
        run: |
          sudo apt-get update
          sudo apt-get install -y libasio-dev libboost-dev libssl-dev libfmt-dev nlohmann-json3-dev doctest-dev

      - name: Build
        run: |
          cmake -B build
          cmake --build build -j 2

      - name: Test
        run: ctest --test-dir build --output-on-failure
