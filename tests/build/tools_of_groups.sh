# For tests/run: the tools that each group of tests needs, under their names in tests/build/need.
# shellcheck shell=bash

node_tools=(pkgconf python3.11 asio boost fmt httplib msgpack-cxx nlohmann-json openssl)
kv_tools=(pkgconf python3.11 asio boost cli11 fmt hiredis httplib lua5.1 openssl redis-cli robin-map spdlog sqlite3)

# What a test, group, file or folder needs beyond the tools of the header's tests. CMake lists only the tests whose packages are
# installed, so the name alone must decide.
tools_to_build() { # NAME
    case ${1%%.*} in
        node | node_parts | node_simulation | monitoring | tests/node*) echo "${node_tools[@]}" ;;
        kv | kv_migration | kv_upgrade | clients | tests/kv*) echo "${kv_tools[@]}" ;;
        fuzz | full_volumes | packaging | registry | tests/addons/registry) echo "${node_tools[@]}" "${kv_tools[@]}" ;;
        rocks_store) echo "${node_tools[@]}" rocksdb ;;
        sqlite_store) echo "${node_tools[@]}" sqlite3 ;;
        docs | tests | tests/docs* | tests/examples*) echo "${node_tools[@]}" "${kv_tools[@]}" rocksdb ;;
        *replicated_sqlite) echo python3.11 sqlite3 ;;
        bench) echo benchmark ;;
    esac
}

# What some groups need beyond the build.
need_for_groups() { # GROUP...
    local group
    for group; do
        case $group in
            clients) quietly tests/kv/clients/install .build/kv-clients ;;
            docs) tests/build/need clang++ cloc deb:curl deb:libprotobuf-dev deb:systemd ;;
            monitoring) tests/build/need deb:chromium deb:prometheus ;;
            packaging) tests/build/need clang++ meson deb:dpkg-dev deb:file deb:git ;;
        esac || return 1
    done
    export NODE_PATH=$PWD/.build/kv-clients/node_modules
}
