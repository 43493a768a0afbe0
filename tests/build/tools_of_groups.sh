# For tests/run: the tools that each group of tests needs, under their names in tests/build/need.
# shellcheck shell=bash

node_tools=(pkgconf python3.11 asio boost fmt msgpack-cxx nlohmann-json openssl)
kv_tools=(pkgconf python3.11 asio boost cli11 fmt hiredis lua5.1 openssl redis-cli robin-map spdlog sqlite3)

# What a test, label, file or directory needs beyond the tools of the header's tests. CMake lists only the tests whose packages
# are installed, so the name alone must decide. Tools that a test needs only at run time are installed by its script or fixture.
tools_to_build() { # NAME
    case ${1%%.*} in
        node | node_* | deployment | monitoring | web | tests/node* | tests/kubernetes* | tests/proxies*) echo "${node_tools[@]}" ;;
        kv | kv_* | clients | tests/kv*) echo "${kv_tools[@]}" ;;
        upgrade | fuzz | packaging | registry | slow | tests/addons/registry)
            echo "${node_tools[@]}" "${kv_tools[@]}" httplib
            ;;
        rocks_store) echo "${node_tools[@]}" rocksdb ;;
        sqlite_store) echo "${node_tools[@]}" sqlite3 ;;
        compat | docs | examples | full_volumes | tests | tests/compat* | tests/docs* | tests/examples*)
            echo "${node_tools[@]}" "${kv_tools[@]}" httplib rocksdb
            ;;
        *replicated_sqlite) echo python3.11 sqlite3 ;;
        fingerprint_fields | public_names) echo python3.11 clang++-22 ;;
        bench) echo benchmark ;;
        lint | format | linters | workflows | tidy | compilers | other_compilers | builds | tests/build*) echo python3.11 ;;
    esac
}
