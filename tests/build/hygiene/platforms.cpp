// The kit and the add-ons compile after Qt's macros, and so do their branches for macOS and MSVC.
#define slots
#define signals public
#define emit
#define foreach(variable, container) for (variable : container)  // NOLINT(*-macro-parentheses)
#define forever for (;;)

#define F_FULLFSYNC 51

#include "examples/addons/little_raft_answering.hpp"
#include "examples/addons/little_raft_exactly_once.hpp"
#include "examples/addons/little_raft_file_storage.hpp"
#include "examples/addons/little_raft_sessions.hpp"
#include "tests/testing/little_raft_testing.hpp"
#include "tests/testing/little_raft_testing/components/contracts.hpp"

using little_raft::testing::value_detail::name_in_msvc_signature;

static_assert(name_in_msvc_signature("auto __cdecl a::f<int>(void)") == "int");
static_assert(name_in_msvc_signature("auto __cdecl a::f<struct b::Put>(void)") == "b::Put");
static_assert(name_in_msvc_signature("auto __cdecl a::f<class Box<int> >(void)") == "Box<int>");
