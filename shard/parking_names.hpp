#pragma once
// The durable subscriber that keeps a sink's parked records (ADR 54).

#include "shard/sink_names.hpp"

namespace troupe::shard {

/// Follows the `sink_holder` in its name.
inline constexpr const char* parked_suffix = "/parked";

/// One more level follows, which chooses the shard.
inline std::string parked_prefix(const std::string& sink) {
  return own_topic("$parked") + '/' + sink + '/';
}

} // namespace troupe::shard
