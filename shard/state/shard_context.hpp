#pragma once
// The options of a shard, and the state that all its parts share.

#include "devices/schema_check.hpp"
#include "shard/split/split_record.hpp"
#include "shard/state/approximate_set.hpp"
#include "shard/state/effects.hpp"
#include "shard/state/shard_timers.hpp"
#include "shard/state/wildcard_set.hpp"

#include <chrono>
#include <cstdint>
#include <vector>

namespace troupe::shard {

struct shard_options {
  std::uint16_t shard = 0;
  std::size_t shards = 16;
  /// Whether other nodes have replicas, which have to keep the same.
  bool in_cluster = false;
  // Until the first `limits_command`:
  bool retain = true;
  std::uint64_t retained_max = limits_command::none; ///< messages
  /// Payload of a retained message, in bytes: a larger one is only delivered.
  std::uint64_t retained_payload_max = limits_command::none;
  std::uint64_t delayed_max = limits_command::none; ///< messages
  std::vector<std::uint32_t> full_filters{};        ///< ascending
  /// Of stored messages, 0: no limit. With a disk, of each filter, in its
  /// pages; without, of the whole shard.
  std::size_t stored_bytes_max = 0;
  std::chrono::seconds stored_age_max{0}; ///< likewise; with a disk only
  /// Whether rows are kept there and read back; else all of them stay here.
  bool has_disk = false;
  /// Stored messages that stay in memory though the disk has them, in bytes.
  std::size_t tail_bytes = std::size_t{1} << 20;
  /// Of the node: topics that somebody may hold a filter of that text for. Null
  /// says the same as one that has all topics.
  approximate_set* exact_filters = nullptr;
  /// The node's set, to which the shard adds its `filter_name::by_shape`
  /// filters. Whoever discards the shard's state removes them. Null: the shard
  /// has a set of its own.
  wildcard_set* wildcard_filters = nullptr;
  /// So many of these filters stay in memory although the disk has them, so
  /// that a node with few of them never waits for one.
  std::size_t resident_wildcards = 256;
  /// The highest cluster version that this node offers. Replicas differ in it,
  /// so no row may depend on it: see `rule::fields_wait_for_their_version`.
  base::cluster_version max_version = base::newest_cluster_version;
  /// The one with which the shard's rows are written. Device rows and answers
  /// have stored times.
  time_base times{time_point{}, 0};
  /// Empty: shadows are not checked. All replicas must have the same one.
  devices::schema_compiler compile_schema{};
  protocol::topic_keys topic_keys{}; ///< those of the data
};

/// Each part of a `shard_state_machine` refers to its context. A part changes
/// only its own fields of `applied` and its own kinds of timer.
struct shard_context {
  shard_context(const shard_options& settings, shard_effects& results)
    : options(settings),
      effects(results),
      limits{settings.retain, settings.retained_payload_max,
             settings.retained_max, settings.delayed_max,
             settings.full_filters},
      timers(settings.has_disk) {}

  shard_options options; ///< Only a split changes them.
  shard_effects& effects;
  applied_row applied;
  /// The last sequence at the last `take_changes`. Later messages have no rows
  /// yet, so a message that is finished before the next call never gets one.
  std::uint64_t written_sequence = 0;
  limits_command limits; ///< those in force
  shard_timers timers;
  std::optional<split_record> split; ///< Every shard of split data has it.
  /// The node incarnation that proposed the entry that is being applied.
  node_life proposer = node_life::alone;
  std::uint64_t last_read_token = 0; ///< of `backlog_wants`

  /// Whether the shard has logged the feature's cluster version. Until then,
  /// every command must have exactly the result that it had before.
  bool has(const base::feature& feature) const noexcept {
    return applied.version >= feature.since;
  }
  bool has(base::replayed_feature feature) const noexcept {
    return applied.version >= feature.since;
  }

  /// The command for `wanted`, or the only one that older versions know.
  time_command pass_time(time_command::scope wanted) const noexcept;

  /// Adds `key` to a set of changed rows, if rows are written at all.
  template <class Set, class Key>
  void note(Set& changed, const Key& key) const {
    if (options.has_disk)
      changed.insert(key);
  }
};

} // namespace troupe::shard
