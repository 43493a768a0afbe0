# A program on an installed copy of the node. tests/node/consumers builds it.
project('consumer', 'cpp', default_options: ['cpp_std=c++20', 'buildtype=plain'])
node = dependency('little_raft_node')
sources = dependency('little_raft').get_variable('includedir') / 'little_raft_node'
engine = static_library('engine', sources / 'engine.cpp', cpp_args: '-std=c++23', dependencies: node)
executable('locks', 'locks.cpp', link_with: engine, dependencies: node)
