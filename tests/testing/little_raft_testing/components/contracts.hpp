// What the library asks of your types, checked of each type by itself: the state machine, its
// snapshots and files, the encoding of messages, the hand-over of transitions, the storage, the
// transport. Nothing here runs a cluster, so what fails is plainly told.
//
//     Check check = check_machine<BankTest>();   // BankTest: a subject, see subject.hpp
//     CHECK_MESSAGE(check.passed, check.text);
//
// The same settings check the same; what a failure shows has been made as short as can be.
#pragma once

#include "check_cluster.hpp"
#include "check_machine.hpp"
#include "check_pending.hpp"
#include "check_restarts.hpp"
#include "check_serialization.hpp"
#include "check_snapshots.hpp"
#include "check_storage.hpp"
