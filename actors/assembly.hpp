#pragma once
// Makes the parts of a reactor, and gives each its step in an iteration.

#include "actors/shards/reactor.hpp"

namespace troupe::actors {

/// The reactors of a node have to be made in the order of their indexes.
std::unique_ptr<reactor> make_reactor(shared_state& node,
                                      const net::reactor_options& options);

} // namespace troupe::actors
