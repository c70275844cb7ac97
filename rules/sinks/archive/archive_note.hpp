#pragma once
// How far an archive has come in one shard, in the cluster metadata.

#include "rules/connectors/s3/s3_action.hpp"
#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_plan.hpp"

#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

namespace troupe::rules::sinks {

/// What all parts of an archive's worker use. All that it refers to outlives
/// them.
struct archive_context {
  const sink_plan& plan;
  const connectors::s3_action& action;
  shard_port& port;
  sql::context& world;
  std::stop_token stop;
  std::string holder;

  /// The ID of this cluster; see `writer_lineage`.
  const std::string& writer() const;
  /// Reads the messages of a shard that follow a sequence.
  base::result<shard_port::page> read(shard_port::place from) const;
};

/// The messages of one object.
struct message_range {
  std::uint64_t first = 0; ///< sequence
  std::uint64_t last = 0;  ///< sequence
  std::uint64_t messages = 0;
  std::int64_t timestamp_ms = 0; ///< of the first message
  /// When the first message's period ends, as `shard_port::received_ms` counts.
  std::int64_t due_ms = 0;
};

/// All messages before `range` are archived, and so is `range` unless it has an
/// upload. Each change names the revision that it replaces, so all leaders
/// of the shard follow one chain of ranges (ADR 97).
struct archive_note {
  std::uint16_t shard = 0;
  std::uint64_t revision = 0;
  message_range range{};
  // Of the newest attempt; they are empty when the range is archived:
  std::string bucket{};
  std::string key{};
  std::string upload{};
  /// The messages that have stopped the rule or were skipped. They are dead
  /// letters, so another attempt leaves them out.
  std::vector<std::uint64_t> given_up{};

  /// Reads this node's copy, which may be outdated. The note of a cluster from
  /// which this one was restored counts as empty.
  static archive_note load(const archive_context& context, std::uint16_t shard);
  /// Waits for the commit. The error is always `conflict`: the caller has to
  /// load the note again.
  base::result<void> save(const archive_context& context);
  /// Saves `range` as archived, and then lets the shard drop its messages.
  base::result<void> conclude(const archive_context& context);
};

/// An error of the client, as `forbidden` if waiting does not help.
base::error storage_error(const connectors::s3_client& client,
                          base::error error);

} // namespace troupe::rules::sinks
