# little_raft_node has the node's headers. little_raft_node_compiled adds the engine, which each program with a Node links.

# Meson gives every later dependency('NAME') the first copy that anybody has found. A plain search here would therefore displace a
# user's own copy, even if the user wants only the header. The searches below leave that choice to the user.
meson.override_dependency('little_raft_end_of_search', dependency('', required: false))
node_packages = {}
foreach name, version : {'openssl': '>= 3', 'fmt': '>= 8.1', 'nlohmann_json': '>= 3.11', 'rocksdb': [], 'sqlite3': []}
    if get_option('wrap_mode') == 'forcefallback' or get_option('force_fallback_for').length() > 0
        dependency(name, version: '< 0', required: false) # This finds nothing, but configures a forced subproject.
    endif
    # The second name ends this search before it reaches the system, so it finds only a copy that the user has chosen.
    if dependency(name, 'little_raft_end_of_search', required: false).found()
        package = dependency(name, version: version, required: false)
    else
        # Meson records a result together with the search's arguments. An argument without effect keeps our result private.
        package = dependency(name, version: version, required: false, cmake_args: '--no-warn-unused-cli')
    endif
    node_packages += {name: package}
endforeach

node_openssl = node_packages['openssl']
node_fmt = node_packages['fmt']
node_missing = []
foreach name, found : {
    'Linux': host_machine.system() == 'linux',
    'Asio (libasio-dev)': meson.get_compiler('cpp').has_header('asio.hpp'),
    'fmt (libfmt-dev)': node_fmt.found(),
    'OpenSSL 3 (libssl-dev)': node_openssl.found(),
}
    node_missing += found ? [] : [name]
endforeach
if node_missing.length() > 0
    message('little_raft_node is left out, because it needs ' + ', '.join(node_missing) + '.')
    subdir_done()
endif

little_raft_node_dep = declare_dependency(
    include_directories: include_directories('.'),
    dependencies: [little_raft_dep, node_openssl, node_fmt],
    version: meson.project_version(),
)
meson.override_dependency('little_raft_node', little_raft_node_dep)

# The sources are C++23, whatever the user's own files are. Meson 1.0 does not know that value of cpp_std.
node_standard = '-std=c++23'

little_raft_node_compiled_dep = declare_dependency(
    link_with: static_library(
        'little_raft_node_compiled',
        'little_raft_node/engine.cpp',
        cpp_args: node_standard,
        dependencies: little_raft_node_dep,
        build_by_default: false,
    ),
    dependencies: little_raft_node_dep,
    version: meson.project_version(),
)
meson.override_dependency('little_raft_node_compiled', little_raft_node_compiled_dep)

little_raft_node_testing_dep = declare_dependency(
    link_with: static_library(
        'little_raft_node_testing',
        'little_raft_node/simulation/clusters.cpp',
        'little_raft_node/simulation/loop.cpp',
        'little_raft_node/simulation/records.cpp',
        cpp_args: node_standard,
        dependencies: little_raft_node_dep,
        build_by_default: false,
    ),
    dependencies: little_raft_node_dep,
    version: meson.project_version(),
)
meson.override_dependency('little_raft_node_testing', little_raft_node_testing_dep)

node_has_beast = meson.get_compiler('cpp').has_header('boost/beast/version.hpp')
if node_has_beast
    meson.override_dependency('little_raft_node_http', little_raft_node_dep)
else
    message('little_raft_node_http is left out, because it needs Boost.Beast (libboost-dev).')
endif

node_json = node_packages['nlohmann_json']
if node_has_beast and node_json.found()
    little_raft_node_service_dep = declare_dependency(
        link_with: static_library(
            'little_raft_node_service',
            'little_raft_node/service.cpp',
            cpp_args: node_standard,
            dependencies: [little_raft_node_compiled_dep, node_json],
            build_by_default: false,
        ),
        dependencies: [little_raft_node_compiled_dep, node_json],
        version: meson.project_version(),
    )
    meson.override_dependency('little_raft_node_service', little_raft_node_service_dep)
else
    message('little_raft_node_service is left out, because it needs libboost-dev and nlohmann-json3-dev.')
endif

foreach adapter, database : {'little_raft_node_rocksdb': 'rocksdb', 'little_raft_node_sqlite': 'sqlite3'}
    if node_packages[database].found()
        meson.override_dependency(
            adapter,
            declare_dependency(dependencies: [little_raft_node_dep, node_packages[database]], version: meson.project_version()),
        )
    else
        message(adapter + ' is left out, because it needs lib' + database + '-dev.')
    endif
    import('pkgconfig').generate(
        name: adapter,
        description: database + ' as the state of little_raft_node',
        version: meson.project_version(),
        requires: ['little_raft_node = ' + meson.project_version(), database],
        install_dir: get_option('datadir') / 'pkgconfig',
    )
endforeach

install_headers(
    'little_raft_node.hpp',
    'little_raft_node_asio.hpp',
    'little_raft_node_http.hpp',
    'little_raft_node_machine.hpp',
    'little_raft_node_rocksdb.hpp',
    'little_raft_node_service.hpp',
    'little_raft_node_sqlite.hpp',
    'little_raft_node_test_cluster.hpp',
    'little_raft_node_testing.hpp',
)
install_subdir(
    'little_raft',
    install_dir: get_option('includedir'),
    exclude_files: [
        'node/engine/calls/exactly_once.md',
        'node/engine/versions/versions.md',
        'node/storage/disk_room.md',
        'node/storage/durable_writes.md',
        'node/transport/handshake.md',
    ],
)
install_subdir('little_raft_node', install_dir: get_option('includedir'))
import('pkgconfig').generate(
    name: 'little_raft_node',
    description: 'A state machine as a replicated service',
    version: meson.project_version(),
    requires: ['little_raft = ' + meson.project_version(), 'openssl >= 3', 'fmt >= 8.1'],
    install_dir: get_option('datadir') / 'pkgconfig',
)
import('pkgconfig').generate(
    name: 'little_raft_node_http',
    description: 'A status page, metrics and probes for little_raft_node',
    version: meson.project_version(),
    requires: ['little_raft_node = ' + meson.project_version()],
    install_dir: get_option('datadir') / 'pkgconfig',
)
