#pragma once
// Ends the sessions that hold the most when the queues have used up their
// memory.

namespace troupe::actors {

struct client_shared;

/// Begins a round, unless one is under way. Each reactor lists its largest
/// queues. Their clients are then disconnected with 0x97, the node's largest
/// first, until `overload_rules::are_queues_full` no longer holds. A durable
/// session keeps its messages. Any thread.
void relieve_queues(client_shared& node);

} // namespace troupe::actors
