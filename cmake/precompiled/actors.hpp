// Precompiled for the libraries that contain actors.

#include "actors/node.hpp"
#include "actors/shards/reactor.hpp"
#include "cmake/precompiled/standard.hpp"
#include "shard/state/shard_state_machine.hpp"
