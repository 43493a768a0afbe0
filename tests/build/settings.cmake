# The initial cache with which tests/run configures a build. Options before -C choose a variant:
#
#   cmake -G Ninja -B .build/tsan -DCMAKE_CXX_COMPILER=clang++-22 -DLITTLE_RAFT_SANITIZE=thread -C tests/build/settings.cmake
#
# LITTLE_RAFT_SANITIZE is the argument of -fsanitize, and LITTLE_RAFT_STDLIB can be libc++.
function(set_option name value)
    set(${name} "${value}" CACHE STRING "" FORCE)
endfunction()

set_option(CMAKE_CXX_FLAGS_QUICK -O0)
foreach(name IN ITEMS LITTLE_RAFT_WERROR LITTLE_RAFT_KV LITTLE_RAFT_EXTENDED_TESTS LITTLE_RAFT_RAPIDCHECK
                      CMAKE_REQUIRE_FIND_PACKAGE_doctest CMAKE_REQUIRE_FIND_PACKAGE_rapidcheck)
    set_option(${name} ON)
endforeach()

set(flags "")
if(NOT CMAKE_CXX_COMPILER MATCHES "clang")
    # GCC's garbage collector takes about 7% of the compile time and frees little, so it starts only at 2 GiB.
    string(APPEND flags " --param=ggc-min-heapsize=2097152")
endif()
if(LITTLE_RAFT_STDLIB STREQUAL "libc++")
    string(APPEND flags " -stdlib=libc++")
    set_option(LITTLE_RAFT_RAPIDCHECK OFF)
endif()
if(LITTLE_RAFT_SANITIZE)
    # Relative paths in the debug information let ccache reuse the objects in another clone.
    get_filename_component(root "${CMAKE_CURRENT_LIST_DIR}/../.." ABSOLUTE)
    string(APPEND flags " -fsanitize=${LITTLE_RAFT_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer -g1"
                        " \"-fdebug-prefix-map=${root}=.\"")
endif()
if(CMAKE_CXX_COMPILER MATCHES "clang" AND LITTLE_RAFT_SANITIZE MATCHES "undefined")
    # Most checks are for null pointers and alignment, and compiling a message for each of them is slow. A violation shows up
    # as an illegal instruction instead, with a stack trace.
    string(APPEND flags " -fsanitize-trap=null,alignment")
endif()
if(CMAKE_CXX_COMPILER MATCHES "clang" AND LITTLE_RAFT_SANITIZE MATCHES "address")
    # The checks for a use after return are slow to compile and to run.
    string(APPEND flags " -fsanitize-address-use-after-return=never")
endif()
set_option(CMAKE_CXX_FLAGS "${flags}")

# CMake reads this variable only when it creates a build directory, but ccache may have been installed since.
set_option(CMAKE_CXX_COMPILER_LAUNCHER "$ENV{CMAKE_CXX_COMPILER_LAUNCHER}")

find_program(lld ld.lld NO_CACHE)
set_option(CMAKE_EXE_LINKER_FLAGS "")
if(lld)
    set_option(CMAKE_EXE_LINKER_FLAGS -fuse-ld=lld)
endif()

# Hundreds of tests start Python, and the shim of a version manager takes longer to start than Python itself.
execute_process(COMMAND python3 -c "import sys; print(sys.executable, end='')" OUTPUT_VARIABLE python ERROR_QUIET)
if(python)
    set_option(Python3_EXECUTABLE "${python}")
endif()
