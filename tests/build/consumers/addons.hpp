// Every add-on under its installed name.
#pragma once

// These come first, because they must find other add-ons by themselves.
#include <little_raft_exactly_once.hpp>
#include <little_raft_file_storage.hpp>
// The others.
#include <little_raft_answering.hpp>
#include <little_raft_encoding.hpp>
#include <little_raft_sessions.hpp>
#include <little_raft_syncs_beside.hpp>
