// The extended Raft paper, sentence by sentence. Each case is named by its section and the sentence
// in short; it prepares a replica, hands it messages, and looks.
//
// The parts are one program, so that the Replica is compiled once for all of them.
#include "paper/clients.hpp"
#include "paper/compaction.hpp"
#include "paper/deviations.hpp"
#include "paper/elections.hpp"
#include "paper/figure_2.hpp"
#include "paper/known_mistakes.hpp"
#include "paper/replication.hpp"
#include "paper/safety.hpp"
