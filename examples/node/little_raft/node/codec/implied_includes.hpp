// What programs got through the codec's headers up to version 0.2.0, which included msgpack-cxx.
// A program that relies on these headers without including them still compiles.
#ifndef LITTLE_RAFT_NODE_IMPLIED_INCLUDES_HPP
#define LITTLE_RAFT_NODE_IMPLIED_INCLUDES_HPP

// IWYU pragma: begin_exports
#include <arpa/inet.h>
#include <byteswap.h>
#include <stdlib.h>  // Unlike <cstdlib>, it declares ::abs(double).
#include <sys/uio.h>

#include <array>
#include <atomic>
#include <cassert>
#include <chrono>
#include <climits>
#include <cmath>
#include <complex>
#include <cstring>
#include <deque>
#include <forward_list>
#include <iomanip>
#include <limits>
#include <list>
#include <map>
#include <set>
#include <span>
#include <sstream>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>
// IWYU pragma: end_exports

// A program that includes <msgpack.hpp> after the node still needs no Boost for it.
#ifndef MSGPACK_NO_BOOST
#define MSGPACK_NO_BOOST
#endif

#endif  // LITTLE_RAFT_NODE_IMPLIED_INCLUDES_HPP
