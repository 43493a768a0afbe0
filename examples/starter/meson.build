project('starter', 'cpp', meson_version: '>= 1.0', default_options: ['cpp_std=c++20', 'optimization=g', 'debug=false'])

# little_raft is in subprojects/little_raft, in a wrap of that name, or installed.
little_raft_testing = dependency('little_raft_testing', fallback: ['little_raft', 'little_raft_testing_dep'])
doctest = dependency('doctest')
rapidcheck = dependency('rapidcheck') # Debian's package is found only if CMake is installed.

store_test = executable('store_test', 'store_test.cpp', dependencies: [little_raft_testing, doctest, rapidcheck])
test('store', store_test, timeout: 300)
