# Meson packages the library, and runs its property tests.
project(
    'little_raft',
    'cpp',
    # The version has one home: the header.
    version: run_command(
        'sed', '-n', '''s/^#define LITTLE_RAFT_VERSION "\(.*\)"$/\1/p''', 'little_raft.hpp',
        check: true,
    ).stdout().strip(),
    license: 'MIT',
    meson_version: '>= 1.0',
    default_options: ['cpp_std=c++20', 'buildtype=debugoptimized'],
)

compiler = meson.get_compiler('cpp')
if compiler.get_id() == 'gcc' and compiler.version().version_compare('< 16')
    error('little_raft needs GCC 16 or later, but the compiler is version ' + compiler.version())
endif

# Notifier waits on a condition variable.
threads_dep = dependency('threads')

little_raft_dep = declare_dependency(
    include_directories: include_directories('.'),
    dependencies: threads_dep,
    version: meson.project_version(),
)
meson.override_dependency('little_raft', little_raft_dep)

# The test kit; see CMakeLists.txt.
configure_file(
    command: ['echo', '#include "little_raft_testing/little_raft_testing.hpp" // IWYU pragma: export'],
    capture: true,
    output: 'little_raft_testing.hpp',
    install_dir: get_option('includedir'),
)
testing_parts = run_command(
    'sh', '-eu', '-c', '''
        cd "$1/tests/testing"
        mkdir -p "$2/little_raft_testing"
        for part in *.hpp; do
            echo "#include \"$PWD/$part\"" >"$2/little_raft_testing/$part"
            echo "tests/testing/$part"
        done
    ''', 'sh', meson.current_source_dir(), meson.current_build_dir(),
    check: true,
).stdout().strip().split('\n')
little_raft_testing_dep = declare_dependency(
    dependencies: little_raft_dep, # whose directory '.' is that of the build too
    version: meson.project_version(),
)
meson.override_dependency('little_raft_testing', little_raft_testing_dep)

# The add-ons get names with a prefix, so an add-on that includes another must use its name too.
foreach addon : ['answering.hpp', 'encoding.hpp', 'exactly_once.hpp', 'file_storage.hpp', 'sessions.hpp', 'syncs_beside.hpp']
    configure_file(
        input: 'examples' / addon,
        output: 'little_raft_' + addon,
        command: ['sed', '-E', '/^#include "(answering|encoding|sessions).hpp"/s/"/"little_raft_/', '@INPUT@'],
        capture: true,
        install_dir: get_option('includedir'),
    )
endforeach
install_data('LICENSE', 'examples/packages/usage', install_dir: get_option('datadir') / 'doc' / 'little_raft')
install_headers('little_raft.hpp', 'examples/little_raft.cppm')
install_headers(testing_parts, subdir: 'little_raft_testing')
pkgconfig = import('pkgconfig')
pkgconfig.generate(
    name: 'little_raft',
    description: 'Raft consensus in one C++20 header',
    version: meson.project_version(),
    libraries: threads_dep,
    install_dir: get_option('datadir') / 'pkgconfig',
)
pkgconfig.generate(
    name: 'little_raft_testing',
    description: 'Property tests for what you build on little_raft',
    version: meson.project_version(),
    requires: 'little_raft = ' + meson.project_version(),
    install_dir: get_option('datadir') / 'pkgconfig',
)

subdir('examples/node')
if not meson.is_subproject()
    subdir('tests')
endif
