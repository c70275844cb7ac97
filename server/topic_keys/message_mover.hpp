#pragma once
// Moves retained and delayed messages to the shards of new topic keys.

#include "actors/shards/backup/offline_shards.hpp"

#include <cstdint>

namespace troupe::server {

struct moved_messages {
  std::uint64_t retained = 0;
  std::uint64_t delayed = 0;
};

/// The messages keep their times, and nobody receives them on their way. The
/// counts of the shards and of the tenants follow.
moved_messages move_messages(actors::offline_shards& shards,
                             const protocol::topic_keys& keys);

} // namespace troupe::server
