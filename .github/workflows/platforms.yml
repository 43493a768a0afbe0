# Builds and tests the starter, and with it the header and the kit, on the systems that no other test reaches.
name: Windows and macOS

on: workflow_dispatch

permissions:
  contents: read

jobs:
  starter:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-2025, macos-26]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - uses: actions/checkout@v7
        with:
          repository: microsoft/vcpkg
          path: .build/vcpkg
          persist-credentials: false

      - name: Install doctest and rapidcheck
        run: |
          .build/vcpkg/bootstrap-vcpkg.sh -disableMetrics
          .build/vcpkg/vcpkg install doctest rapidcheck

      - name: Install little_raft
        run: |
          cmake -B .build/library -DBUILD_TESTING=OFF -DLITTLE_RAFT_EXAMPLES=OFF -DLITTLE_RAFT_NODE=OFF
          cmake --install .build/library --prefix .build/installed

      - name: Build the starter
        run: |
          cmake -S examples/starter -B .build/starter -DCMAKE_BUILD_TYPE=Release -DCMAKE_PREFIX_PATH="$PWD/.build/installed" \
            --toolchain "$PWD/.build/vcpkg/scripts/buildsystems/vcpkg.cmake"
          cmake --build .build/starter --config Release

      - name: Test the starter
        run: ctest --test-dir .build/starter -C Release --output-on-failure --no-tests=error

      - name: Compile FileStorage
        if: runner.os == 'macOS'
        run: c++ -std=c++20 -fsyntax-only -I. -x c++ examples/addons/little_raft_file_storage.hpp
