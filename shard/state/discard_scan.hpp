#pragma once
// Finds on the disk who loses how many stored messages. It blocks.

#include "shard/state/discards.hpp"
#include "shard/state/shard_reader.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace troupe::shard {

/// Completes the counts, and returns those that are not 0. It reads the pages
/// of each filter once, because many sessions of one filter may end together.
std::vector<discard> count_owed(const shard_reader& in,
                                std::vector<owed_messages> all);

/// Names the subscribers that lose these messages, up to 10,000 of them.
/// @param excesses  by filter; a group's has only its unfinished messages.
std::vector<discard>
name_subscribers(const shard_reader& in,
                 const std::map<std::uint32_t, excess_messages>& excesses);

} // namespace troupe::shard
