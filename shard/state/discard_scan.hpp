#pragma once
// Finds on the disk who loses how many stored messages. It blocks.

#include "shard/state/discards.hpp"
#include "shard/state/shard_reader.hpp"

#include <vector>

namespace troupe::shard {

/// Completes the counts, and returns those that are not 0. It reads the pages
/// of each filter once, because many sessions of one filter may end together.
std::vector<discard> count_owed(const shard_reader& in,
                                std::vector<owed_messages> all);

} // namespace troupe::shard
