#pragma once
// Entries that the core has no more, read for followers that are behind.

#include "shard/log/members.hpp"
#include "shard/log/replicated_log.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::storage {
class log_store;
}

namespace troupe::shard {
struct raft_entry;
} // namespace troupe::shard

namespace troupe::cluster {

/// For `raft_log::fetched`.
struct older_entries {
  shard::log_index from = 0;
  std::string bytes; ///< as the core reads them; empty: none
};

/// Reads the entries of a shard from one index to another, or the first ones of
/// them that have some `size` bytes together. For any thread but reactors:
/// blocks on the disk.
/// @throws storage_error, record_error
older_entries read_older(const storage::log_store& store, std::uint16_t shard,
                         shard::log_index from, shard::log_index to,
                         std::size_t size = std::size_t{4} << 20);

/// Adds how many nodes there are, and these.
void put_nodes(std::string& to, const std::vector<shard::node_id>& all);

/// Adds an entry as `readEntries` in `replica.go` reads it.
void put_entry(std::string& to, const shard::raft_entry& x);

} // namespace troupe::cluster
