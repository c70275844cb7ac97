#pragma once
// The entries among a session's `retained_cursor`s that are no reads, but list
// topics. Only release 0.11 wrote them, and sessions ignore them.

#include "shard/records.hpp"

#include <string_view>

namespace troupe::shard {

/// The filter of the entry with the latest topics.
inline constexpr std::string_view latest_passed = "$passed";
/// The filter of the entry with all other topics. It is large and changes
/// rarely, so a checkpoint has it without `parts` to keep that of the record.
inline constexpr std::string_view earlier_passed = "$passed-earlier";

/// Unlike a read of a subscription to that filter, such an entry has QoS 0.
inline bool is_passed(const retained_cursor& entry,
                      std::string_view filter) noexcept {
  return entry.options == 0 && entry.filter == filter;
}

} // namespace troupe::shard
