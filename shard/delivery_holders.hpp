#pragma once
// The two further durable subscribers of a sink whose target stores cursors
// (ADR 55). Their names are the `sink_holder` with a suffix.

#include "shard/sink_names.hpp"

namespace troupe::shard {

/// This subscriber gets no messages. Its cursor is the last message for which
/// the target has acknowledged a record.
inline constexpr const char* written_suffix = "/written";
/// This subscriber has the sink's filters, and follows it after a delay.
inline constexpr const char* kept_suffix = "/kept";

/// It is held in all shards, and nothing is published to it.
inline std::string written_filter() { return own_filter("$written"); }

inline bool is_kept_holder(std::string_view name) noexcept {
  return is_sink_holder(name) && name.ends_with(kept_suffix);
}

/// A `fetch_read` of a sink with this limit returns no messages, and has the
/// subscriber's cursor as `up_to`.
inline constexpr std::size_t only_the_cursor = 0;

} // namespace troupe::shard
