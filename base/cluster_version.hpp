#pragma once
// The cluster version, which decides what nodes write, send and apply (ADR 26).

#include <cstdint>
#include <string_view>

namespace troupe::base {

using cluster_version = std::uint16_t;

/// The oldest version that this program reads and replays: that of all data
/// from before there were cluster versions. It is never raised.
inline constexpr cluster_version first_cluster_version = 5;
/// The oldest version at which a node serves, and which it offers to its peers:
/// that of the last release. Older data is raised to it first.
inline constexpr cluster_version oldest_cluster_version = 12;
/// The release whose newest version that is.
inline constexpr std::string_view last_release = "0.11";
/// Each change that adds a peer message, a command or a field takes the next
/// number, and so does each fix that changes the result of a command.
extern const cluster_version newest_cluster_version;

/// Something that must not be used before a cluster version. Each subject lists
/// its new features in a header of base/features/, so a new one rebuilds few
/// sources. Ask with `shard_context::has` inside a state machine, and with
/// `actors::has_feature` or `actors::require_feature` everywhere else.
struct feature {
  consteval feature(std::string_view subject, cluster_version version)
    : name(subject),
      since(version) {
    if (version <= oldest_cluster_version)
      every_serving_node_has_this_feature_so_retire_it();
  }

  std::string_view name; ///< the subject of an error message
  cluster_version since;

private:
  /// It has no definition. The compiler's error shows its name.
  static void every_serving_node_has_this_feature_so_retire_it();
};

/// A feature that every serving node has. Only the replay of a log and the
/// readers of stored data ask for it. See base/replayed_features.hpp.
struct replayed_feature {
  cluster_version since;
};

} // namespace troupe::base
