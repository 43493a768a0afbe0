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
    include_directories: include_directories('.', 'examples/addons'),
    dependencies: threads_dep,
    version: meson.project_version(),
)
meson.override_dependency('little_raft', little_raft_dep)

little_raft_testing_dep = declare_dependency(
    include_directories: include_directories('tests/testing'),
    dependencies: little_raft_dep,
    version: meson.project_version(),
)
meson.override_dependency('little_raft_testing', little_raft_testing_dep)

install_data('LICENSE', 'examples/packages/usage', install_dir: get_option('datadir') / 'doc' / 'little_raft')
install_headers('little_raft.hpp', 'examples/little_raft.cppm', 'tests/testing/little_raft_testing.hpp')
install_subdir('examples/addons', install_dir: get_option('includedir'), strip_directory: true)
install_subdir('tests/testing/little_raft_testing', install_dir: get_option('includedir'))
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
