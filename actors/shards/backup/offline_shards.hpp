#pragma once
// Reads and changes the shards in the data directory of a stopped node.

#include "actors/options/node_options.hpp"
#include "actors/shards/node_storage.hpp"
#include "shard/state/row_codec.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::actors {

/// Opens the databases of a node that does not run. Changes bypass
/// Raft, so they are correct only if no other replica is ever used again. Each
/// change is atomic and is visible to the next call. All calls block on the
/// disk and throw `storage::storage_error` or `shard::record_error`.
class offline_shards {
public:
  /// @param options  of a single node, with the data's shards and topic keys.
  /// @param in_cluster  false: the data is that of a single node.
  explicit offline_shards(const node_options& options, bool in_cluster = true);

  std::uint16_t count() const noexcept { return count_; }
  const protocol::topic_keys& topic_keys() const noexcept { return keys_; }
  node_storage& disk() noexcept { return disk_; }

  /// Passes all rows of one family of a shard to `target`, but no device rows.
  void scan(shard::row_family family, std::uint16_t number,
            shard::row_target& target);
  /// Passes one row to `target`. Returns false if the row does not exist.
  bool read(shard::row_family family, std::uint16_t number,
            const std::string& key, shard::row_target& target);
  /// Returns a shard's counters. Their index is 0 if the shard has no state.
  shard::applied_row applied(std::uint16_t number);
  void set_applied(std::uint16_t number, const shard::applied_row& row);

  /// Applies all entries of a shard's log, whether committed or not. If they
  /// have the cut of a split, `count`, `topic_keys` and the file `format`
  /// follow it.
  void replay(std::uint16_t number);
  /// Applies commands to a shard without logging them.
  void apply(std::uint16_t number, std::vector<shard::command> commands);
  void write(std::uint16_t number, std::vector<storage::row> rows);
  /// Syncs the changes. Nothing can be changed afterwards.
  void close() { disk_.state().stop(); }

private:
  class loaded_shard;

  std::uint16_t count_;
  protocol::topic_keys keys_;
  bool in_cluster_;
  devices::schema_compiler compile_schema_;
  node_storage disk_;
};

} // namespace troupe::actors
