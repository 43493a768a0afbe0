# `meson test` runs the property tests. CMake builds all other tests.
doctest = dependency('doctest', required: false)
rapidcheck = dependency('rapidcheck', required: false)
if not rapidcheck.found() # Debian's package has files only for CMake, which may not be installed.
    rapidcheck = meson.get_compiler('cpp').find_library('rapidcheck', has_headers: 'rapidcheck.h', required: false)
endif
if not doctest.found() and meson.get_compiler('cpp').has_header('doctest/doctest.h')
    doctest = declare_dependency()
endif
if not doctest.found() or not rapidcheck.found()
    message('The tests are left out: they need doctest and rapidcheck (Debian, Ubuntu: doctest-dev librapidcheck-dev).')
    subdir_done()
endif

message_faults = executable(
    'message_faults',
    'properties/message_faults.cpp',
    'support/main.cpp',
    dependencies: [little_raft_dep, doctest, rapidcheck],
    build_by_default: false,
)
test('message_faults', message_faults, suite: 'properties', timeout: 900)
