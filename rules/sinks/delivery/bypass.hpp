#pragma once
// Which records an SQL target may get while the first one fails (ADR 82).

#include "protocol/topic_keys.hpp"
#include "rules/connectors/record.hpp"

namespace troupe::rules::sinks {

struct passing_record {
  std::size_t place = 0;
  std::optional<std::uint32_t> passes{}; ///< as in `connectors::record`
};

/// Returns the records that overtake none of their topic or topic key, and that
/// a cursor can record. They have to be written in this order; without topic
/// keys, only those of each slot.
/// @param records  of one shard, beginning with the failing one.
std::vector<passing_record>
find_passing(std::span<const connectors::record> records,
             const protocol::topic_keys& keys);

} // namespace troupe::rules::sinks
