#pragma once
// Decides how many shards and which topic keys a node starts with.

#include "actors/options/node_options.hpp"
#include "config/sections.hpp"

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

/// What decides the shard of a topic or client ID. In what a node without data
/// asks for, a count of 0 and an empty list leave the choice to its cluster.
struct shard_layout {
  std::uint32_t count = 0;
  std::vector<std::string> topic_keys{};
  bool was_split = false; ///< the data began with one shard

  static shard_layout configured(const config::shards& settings);
  /// @throws storage::storage_error  the file `format` cannot be read.
  static shard_layout stored(const std::filesystem::path& directory);
  /// Reads the lines that `handshake_lines` has written.
  /// @throws std::runtime_error  a value is not valid.
  static shard_layout from_handshake(std::string_view settings);

  /// The lines of `links::hello::settings`. Those of split data have other
  /// names, so that a node that has missed the split is not refused.
  /// @param has_data  false: what is left to the cluster has no line.
  std::string handshake_lines(bool has_data) const;
  /// Takes what this leaves open from `found`. After a split, `found` replaces
  /// a count of 1 and any topic keys, which describe how the data began.
  /// @throws storage::storage_error  split data has another count.
  shard_layout completed_by(const shard_layout& found) const;
  /// Writes it into the `format` of a directory that has no data yet.
  void store(const std::filesystem::path& directory) const;
  void apply_to(actors::node_options& options) const;
};

/// The count of new data whose settings name none. Several shards change
/// the order of messages for good, so only the operator chooses them.
inline constexpr std::uint32_t default_shard_count = 1;

/// The settings, completed by the data directory or else by the default of a
/// single node. Opening the directory refuses settings that contradict it.
/// @throws storage::storage_error  see `stored` and `completed_by`.
shard_layout starting_layout(const config::settings& settings);

/// Names the settings that a split has outdated, or is empty.
std::string outdated_shard_settings(const config::shards& settings,
                                    const shard_layout& layout);

} // namespace troupe::server
