# For tests/build/tidy, which runs this script in its build directory. Most of clang-tidy's time goes into the headers that
# a file includes, so files with the same large headers are read as one unit. A file that is not named here is read alone.
#
# A file that needs the global namespace stands behind the word GLOBAL. A file cannot be in a unit if its headers define a global
# name that another file's headers define too.
cmake_minimum_required(VERSION 4.4)
get_filename_component(PROJECT_SOURCE_DIR "${CMAKE_CURRENT_LIST_DIR}/../.." ABSOLUTE)
include("${PROJECT_SOURCE_DIR}/tests/support/units.cmake")

function(read_together unit)
    list(TRANSFORM ARGN PREPEND "${PROJECT_SOURCE_DIR}/" OUTPUT_VARIABLE sources)
    list(TRANSFORM sources APPEND .cpp)
    list(TRANSFORM sources REPLACE ".*/GLOBAL.cpp$" GLOBAL)
    little_raft_write_unit(${unit} tidy ${sources})
endfunction()

set(node examples/node/little_raft_node)
read_together(simulation tests/node/simulation/healthy_loads tests/node/simulation/load tests/node/simulation/soak
              GLOBAL ${node}/engine tests/node/simulation/runs/clusters ${node}/simulation/loop ${node}/simulation/records)
read_together(node_programs
              tests/node/processes/service tests/node/power/power
              GLOBAL tests/node/nodes/two_programs tests/node/fixtures/nodes)
read_together(kv tests/kv/fuzz_frames GLOBAL examples/kv/kv_server)
read_together(kv_support GLOBAL tests/kv/cluster tests/kv/faults tests/kv/main)
read_together(node_examples
              examples/task_queue examples/registry examples/sqlite_store/main examples/sqlite_store/version_2/main
              tests/examples/stores/sqlite_store_check tests/examples/stores/sqlite_store_adapter tests/examples/stores/sqlite_store_habits
              tests/examples/stores/sqlite_store_refusals tests/examples/stores/sqlite_store_faults
              examples/service_starter/jobs_test
              GLOBAL examples/service_starter/main)
read_together(service tests/node/service/ledger tests/node/service/json_types tests/node/service/json_properties
              tests/node/service/http_requests tests/node/service/dispatcher tests/node/service/fuzz GLOBAL ${node}/service)
read_together(node_benchmarks
              tests/bench/node/idle tests/bench/node/node tests/bench/node/overload_node tests/bench/node/large
              examples/rocks_store/main tests/examples/stores/rocks_store_check tests/examples/stores/rocks_store_adapter
              tests/examples/stores/rocks_store_habits tests/examples/stores/rocks_store_commands
              tests/examples/stores/rocks_store_host_errors tests/examples/stores/rocks_store_wal tests/examples/stores/rocks_volume)
set(compat tests/compat/programs)
read_together(compat ${compat}/all_types ${compat}/auction ${compat}/bank ${compat}/file_storage ${compat}/ledger ${compat}/notes
              ${compat}/receipts ${compat}/book)
read_together(kit
              tests/simulation/soak tests/properties/message_faults tests/simulation/determinism tests/simulation/explore
              tests/kit/contracts tests/kit/kit_machines tests/kit/kit_rapidcheck tests/kit/kit_users tests/kit/linearizability
              tests/kit/timeline tests/addons/file_storage
              tests/addons/sessions tests/mutants/hunt
              tests/build/consumers/testing examples/bring_your_own_test examples/starter/store_test
              GLOBAL tests/support/compiled/digest tests/support/compiled/members)
read_together(header
              tests/protocol/start tests/unit/pure_enumeration tests/unit/pure_properties
              tests/bench/instructions tests/build/consumers/program examples/counter examples/exactly_once
              examples/replicated_sqlite tests/protocol/paper)
