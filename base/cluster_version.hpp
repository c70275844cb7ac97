#pragma once
// The cluster version, which decides what nodes write, send and apply (ADR 26).

#include <cstdint>
#include <string_view>

namespace troupe::base {

using cluster_version = std::uint16_t;

/// The version of all data that was written before there were cluster versions.
/// Lower numbers were versions of the link protocol only.
inline constexpr cluster_version first_cluster_version = 5;
/// The oldest version that this program can run: at most the newest one of the
/// previous release. Code for earlier versions can be deleted.
inline constexpr cluster_version oldest_cluster_version = 5;
/// Each change that adds a peer message, a command or a field takes the next
/// number, and so does each fix that changes the result of a command.
inline constexpr cluster_version newest_cluster_version = 9;

/// Something that must not be used before a cluster version.
struct feature {
  std::string_view name; ///< the subject of an error message
  cluster_version since = 0;
};

/// Ask with `shard_context::has` inside a state machine, and with
/// `actors::has_feature` or `actors::require_feature` everywhere else.
namespace features {
inline constexpr feature remote_queries{"a query in the feed", 6};
inline constexpr feature replica_checksums{"verifying replicas", 6};
inline constexpr feature edge_nodes{"an edge node", 6};
inline constexpr feature placement{"placing replicas", 6};
inline constexpr feature unlogged_publications{"publishing without the log", 6};
inline constexpr feature early_claims{"granting claims early", 6};
inline constexpr feature access_backends{"storing an access back end", 7};
inline constexpr feature tenants{"a tenant", 7};
inline constexpr feature operator_logins{"this login method", 7};
inline constexpr feature sm3_hashes{"storing an SM3 hash", 7};
inline constexpr feature devices{"device management", 8};
inline constexpr feature session_order{"ordering a session's commands", 9};
inline constexpr feature group_returns{"returning a group's messages", 9};
inline constexpr feature feed_repair{"repairing a gap in the feed", 9};
inline constexpr feature slow_nodes{"reporting a slow node", 9};
inline constexpr feature edge_channels{"reporting closed channels", 9};
inline constexpr feature restored_writers{"marking restored data", 9};
} // namespace features

} // namespace troupe::base
