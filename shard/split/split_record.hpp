#pragma once
// The metadata record that begins and describes the split of the only shard.

#include "shard/client_ref.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::shard {

/// An operator puts it once, with `shards` and `topic_keys`. From then on, only
/// the state machine changes it, and it stays for good.
struct split_record {
  static constexpr std::string_view key = "split";
  /// A node puts any value here when it has finished all that it addressed to
  /// the only shard. That adds it to `ready`, and stores no record.
  static constexpr std::string_view ready_key = "split/ready";
  static constexpr std::uint16_t shards_max = 256;
  /// The logs of the new shards begin behind this entry.
  static constexpr std::uint64_t first_index = 1;

  std::uint16_t shards = 0;
  std::vector<std::string> topic_keys{};
  std::vector<node_life> ready{};
  /// Earlier messages have lower sequences, and later ones have higher ones in
  /// all shards. It is 0 until the cut.
  std::uint64_t sequence = 0;
  /// No earlier message of a stream has a higher position, and each message in
  /// a new shard has.
  std::uint64_t position = 0;
  /// Earlier delayed messages have lower numbers. Only a cut with the feature
  /// `lossless_split` has this and `streams`.
  std::optional<std::uint64_t> next_delayed{};
  std::vector<std::uint64_t> streams{}; ///< the IDs at the cut, ascending

  bool is_done() const noexcept { return sequence != 0; }
  bool is_lossless() const noexcept { return next_delayed.has_value(); }
  bool is_ready(node_life life) const noexcept;
  /// Whether the stream's size limit applies to all shards together.
  bool has_common_limit(std::uint64_t stream) const noexcept;

  /// Returns nothing unless `record` is the `text` of a valid split.
  static std::optional<split_record> parse(std::string_view record);
  std::string text() const;
};

} // namespace troupe::shard
