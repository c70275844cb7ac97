#pragma once
// Makes, fills, reads and ends many sessions that have no connection. The calls
// block, so they are not for reactors. They work on any node, and their results
// are in the order of their arguments.

#include "actors/queries/shard_query.hpp"
#include "base/result.hpp"

namespace troupe::actors {

struct shared_state;

using record_ptr = std::shared_ptr<const shard::session_record>;

/// `owner` is set for each connected client, also on a single node.
base::result<std::vector<session_answer>>
find_sessions(shared_state& node, const std::vector<std::string>& client_ids);

/// Returns the client ID and the tenant of those that are connected to this
/// node.
/// @param disconnects  disconnects the clients of this tenant, or of none if it
///                     is empty, without publishing their Wills.
base::result<std::vector<std::pair<std::string, std::string>>>
visit_connected(shared_state& node, const std::vector<std::string>& client_ids,
                const std::optional<std::string>& disconnects);

/// Every edit discards a Will that waits, and restarts the session's expiry.
struct session_edit {
  std::string client_id{};
  /// Seconds; not 0. A missing session is made, unless there is a `base`.
  std::uint32_t expiry_interval = 0;
  shard::session_user_ptr user{}; ///< of a session that is made
  std::string tenant{}; ///< The edit fails for a session of another one.
  /// The result of the previous edit. This one fails if a client has used the
  /// session since.
  record_ptr base{};
  /// A subscription that exists keeps its options and its backlog.
  std::vector<shard::subscription_record> subscriptions{};
  /// Replaces the messages that precede the backlog.
  std::optional<std::vector<shard::kept_message>> kept{};
  /// Follows those messages. The edit fails if the session is missing.
  std::optional<shard::kept_message> added{};
  bool ends = false;
};

/// Succeeds for a session when a quorum has its record, and all shards keep
/// messages for its subscriptions. It fails for a client that is connected.
std::vector<base::result<record_ptr>>
edit_sessions(shared_state& node, std::vector<session_edit> edits);

/// Queues a message for a session that has no connection, ahead of its backlog.
/// @returns `not_found` without a session, and `conflict` if the session cannot
///          take the message.
base::result<void> queue_for_offline(shared_state& node,
                                     const std::string& client_id,
                                     const protocol::message_ptr& message);

/// The most that is read or kept for one session, and for all of one call.
inline constexpr std::size_t session_messages_max = 10'000;
inline constexpr std::size_t session_bytes_max = std::size_t{16} << 20;
inline constexpr std::size_t all_sessions_bytes_max = std::size_t{512} << 20;

/// Returns the messages that shards keep for each session, in the order of
/// delivery. Those of shared groups are not among them.
std::vector<base::result<std::vector<shard::kept_message>>>
read_backlogs(shared_state& node,
              const std::vector<std::pair<std::string, record_ptr>>& sessions);

} // namespace troupe::actors
