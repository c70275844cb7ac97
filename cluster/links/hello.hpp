#pragma once
// Who is at the ends of a link, and why a link ends.

#include "base/cluster_version.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::cluster::links {

/// The number of a node in its cluster.
enum class node_id : std::uint64_t { none = 0 };
using cluster_id = std::array<std::uint8_t, 16>;

/// A pair of nodes has a connection for each, so that nothing holds up Raft's
/// small messages.
enum class lane : std::uint8_t {
  consensus, ///< urgent and repeated by its sender: dropped if too much waits
  bulk,      ///< everything else: held back while the receiver takes no more
};
inline constexpr std::size_t lanes = 2;
std::string_view name_of(lane x) noexcept;

/// The cluster versions that a node can run.
struct version_range {
  base::cluster_version lowest = base::oldest_cluster_version;
  base::cluster_version highest = base::newest_cluster_version;
};

/// How a node introduces itself.
struct hello {
  version_range versions;
  cluster_id cluster{};
  std::string cluster_name; ///< up to `name_max` bytes, as `node_name`
  node_id node = node_id::none;
  std::string node_name;
  std::uint64_t incarnation = 0; ///< counts the starts of the node
  std::uint64_t instance = 0;    ///< random, of the running process
  links::lane lane = lane::consensus;
  /// Counts the connections with the peer in this lane, and the first one that
  /// is still open: so the peer knows which of its own are dead.
  std::uint64_t attempt = 0;
  std::uint64_t oldest_attempt = 0;
  std::uint64_t window = 0;      ///< bytes that it takes before it gives credit
  std::uint64_t message_max = 0; ///< bytes of the longest message it takes
  /// The settings that must be equal on all nodes (`setting_list.hpp`), in up
  /// to `settings_max` bytes.
  std::string settings{};
  bool is_edge = false; ///< it serves clients and stores no shard
  /// The log entries that a promotion of this node would keep, in all shards.
  /// 0: it cannot be promoted.
  std::uint64_t copy_entries = 0;
  std::string site{}; ///< for the founder, which counts the nodes of each site
  bool keeps_history = false; ///< see `message_history`
};
inline constexpr std::size_t name_max = 255;
inline constexpr std::size_t settings_max = 2'048;

/// Why a link ends. The numbers are sent.
enum class cause : std::uint16_t {
  unknown = 0, ///< of a later version
  // Refusals: they last until somebody mends something.
  no_link = 1,            ///< the other end does not speak this protocol
  other_cluster = 2,      ///< its cluster has another identifier
  no_common_version = 3,  ///< one of the two builds is too old
  not_a_member = 4,       ///< the cluster does not know the node
  removed = 5,            ///< the node was taken out of the cluster
  own_number = 6,         ///< two nodes have one number
  clone = 7,              ///< two processes are one node
  older_incarnation = 8,  ///< a later start of the node was seen
  other_node = 9,         ///< another node than the one that was dialed
  wrong_certificate = 10, ///< not of the cluster's CA, or another node's
  other_settings = 11,    ///< a setting differs that must be equal
  superseded = 15,        ///< a recovery has replaced one node's cluster
  edge_refused = 16,      ///< an edge node's number, name or peer is wrong
  // These pass.
  duplicate = 20,          ///< the pair has another connection for this lane
  stopped = 21,            ///< in order
  silent = 22,             ///< nothing came within the time-out
  closed = 23,             ///< the connection broke
  malformed = 24,          ///< bytes that are no frame, or against the rules
  connection_refused = 25, ///< a dead process, or a firewall
  unreachable = 26,        ///< no connection: name, network or time-out
  // These are regular answers to a node without data.
  start_taken = 27, ///< it must take the number `ending::next_start`
  not_ready = 28,   ///< it must ask again when this node has loaded its state
};
std::string_view name_of(cause x) noexcept;
/// Whether trying again at once is of no use.
bool is_refusal(cause x) noexcept;

struct ending {
  cause why = cause::unknown;
  /// For people at both ends, so it names both: what is wrong, what to do.
  std::string text;
  bool by_peer = false;         ///< the other end said so
  std::uint64_t next_start = 0; ///< set for `cause::start_taken`
};

/// `node 2 "b"`, for such texts.
std::string who(const hello& x);
std::string to_string(node_id x);
std::string to_string(const cluster_id& x); ///< in hex

/// The highest version that both speak, if they have one in common.
std::optional<std::uint16_t> common_version(const hello& a,
                                            const hello& b) noexcept;

} // namespace troupe::cluster::links
