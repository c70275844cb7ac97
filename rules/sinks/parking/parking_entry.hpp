#pragma once
// What a shard stores about parked records; see docs/formats/state.md.

#include "protocol/message.hpp"
#include "rules/connectors/record.hpp"

namespace troupe::rules::sinks {

/// The sequence of a message, and the number of one of its outputs.
using output_key = std::pair<std::uint64_t, std::uint32_t>;

/// Says which records of a shard belong into one parked queue.
struct queue_label {
  std::string id{};              ///< empty in an entry that is about no queue
  std::uint64_t rank = 0;        ///< Of two that match, the lower one counts.
  std::uint64_t destination = 0; ///< a hash, as the name may contain secrets
  std::uint32_t partition = 0;
  std::uint32_t partitions = 1;
  bool is_stored = true; ///< false: for messages without a sequence
  /// If set, the queue takes only one topic or topic key of its destination.
  std::optional<std::uint32_t> topic{};
  /// The topic keys by which `topic` was hashed. A split can bring others.
  std::vector<std::string> key_patterns{};
};

struct parked_output {
  protocol::message_ptr message;
  connectors::position at;
  /// Ascends within a queue. Set by `decode_parking_entry`.
  output_key key{};
};

/// Adds outputs to a queue, or tells how far it is delivered. The outputs share
/// one stored message, so none of them is stored without those before it.
struct parking_entry {
  queue_label label{};
  std::vector<parked_output> outputs{};
  output_key delivered{};
  std::uint64_t waiting = 0; ///< outputs in the queue after this entry
};

std::string encode_parking_entry(const parking_entry& entry);
/// @param sequence  of the stored entry.
/// @throws std::exception  the bytes are damaged.
parking_entry decode_parking_entry(const protocol::message& stored,
                                   std::uint16_t shard, std::uint64_t sequence);

} // namespace troupe::rules::sinks
