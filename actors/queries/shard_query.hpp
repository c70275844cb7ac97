#pragma once
// The queries about a shard's state, and their answers.

#include "actors/queries/subscription_selection.hpp"
#include "base/outlined_variant.hpp"
#include "devices/changes.hpp"
#include "protocol/message.hpp"
#include "shard/audit/audit_records.hpp"
#include "shard/client_ref.hpp"
#include "shard/state/rows.hpp"
#include "shard/streams/stream_records.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::actors {

struct open_message {
  protocol::message_ptr what;
  protocol::qos qos{};                 ///< as it goes to this client
  std::uint16_t packet_identifier = 0; ///< 0: not sent yet
};

/// A page ends at whichever limit comes first, so it may be empty although more
/// rows follow. Its cursor is a key, which is valid on every replica.
namespace page_limits {
inline constexpr std::size_t rows = 1'000;
inline constexpr std::size_t examined_rows = 8'192;
/// The row that reaches this size is the last one of its page.
inline constexpr std::size_t bytes = std::size_t{256} << 10;
} // namespace page_limits

struct shard_status {
  std::uint64_t last_sequence = 0; ///< of the shard's newest message
  std::uint64_t offline_sessions = 0;
  /// Another shard may still lack a subscription of a sink.
  bool forwards_sink_holds = false;
  std::vector<std::uint32_t> client_nodes{}; ///< nodes that may own sessions
};
struct status_query {
  using answer = shard_status;
};

/// A durable session without a connection.
struct offline_session {
  std::string client_id;
  std::string user_name;
  std::uint32_t expiry_interval = 0;
  std::optional<std::chrono::seconds> expires_in; ///< nullopt: never
  std::vector<shard::subscription_record> subscriptions;
  std::uint64_t in_flight = 0; ///< sent, and not acknowledged
  std::vector<shard::cursor> cursors;
  std::uint64_t kept = 0; ///< messages in its record, in flight or waiting
  std::vector<open_message> kept_messages; ///< see `with_messages`
  bool has_will = false;
  std::string tenant{}; ///< empty: none
};
struct session_answer {
  std::optional<offline_session> offline{};
  shard::client_ref owner{}; ///< in a cluster, if the session has one
};
struct session_query {
  using answer = session_answer;
  std::string client_id;
  bool with_messages = false;
};

/// Empty members match every session.
struct session_filter {
  std::string like_client_id{}; ///< a part of it
  std::string like_user_name{};
  std::vector<std::string> user_names{};
  std::string tenant{};
};
struct session_page {
  std::vector<offline_session> rows{}; ///< by client id
  std::string next{};                  ///< the next `after`; empty at the end
};
struct sessions_query {
  using answer = session_page;
  std::string after{}; ///< a client id
  std::size_t limit = page_limits::rows;
  session_filter filter{};
  /// Unless it takes all, a page has only these subscriptions, and only the
  /// sessions that have any.
  subscription_selection subscriptions{};
};

/// The filters that durable sessions hold, whether these are connected or not.
struct filter_page {
  struct row {
    std::string filter; ///< the `whole_filter`
    std::uint64_t holders = 0;
  };
  std::vector<row> rows{}; ///< by filter
  std::string next{};      ///< the next `after`; empty at the end
};
struct filters_query {
  using answer = filter_page;
  std::string after{};
  std::size_t limit = page_limits::rows;
};

struct session_users {
  std::vector<std::string> names{}; ///< one for each client id; may be empty
};
struct users_query {
  using answer = session_users;
  std::vector<std::string> client_ids{};
};

struct delayed_position {
  std::int64_t due_ms = 0; ///< in stored time
  std::uint64_t number = 0;
  /// Only a node without storage has due times between two milliseconds.
  std::chrono::nanoseconds fraction{0};
};
struct delayed_page {
  struct row {
    delayed_position at;
    protocol::message_ptr message;
  };
  std::vector<row> rows{}; ///< the earliest first
  std::optional<delayed_position> next{};
  std::uint64_t total = 0; ///< all delayed messages of the shard
};
struct delayed_query {
  using answer = delayed_page;
  delayed_position first{};
  std::size_t limit = page_limits::rows;
  bool with_payloads = false;
  std::string topic{}; ///< empty: all topics
};

/// A durable shared group.
struct group_summary {
  shard::filter_name name;
  std::uint64_t members = 0; ///< durable sessions, connected or not
  bool declared = false;
  std::uint64_t leased = 0;  ///< messages that connected members have
  std::uint64_t backlog = 0; ///< unfinished messages, including the leased ones
  std::uint64_t oldest_age_ms = 0; ///< see `groups_query::with_ages`
  std::uint64_t kept_for_ms = 0;   ///< the rest of its grace period
};
struct group_page {
  std::vector<group_summary> rows{}; ///< by share name, then by filter
  std::optional<shard::filter_name> next{};
};
struct groups_query {
  using answer = group_page;
  shard::filter_name first{};
  std::size_t limit = page_limits::rows;
  bool with_ages = false; ///< which may read a page for each group
};

/// A filter with many stored messages, as of the last sweep.
struct filter_backlog {
  std::uint16_t shard = 0;
  std::uint32_t filter = 0;
  std::string client_id; ///< the subscriber furthest behind; empty: a group
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  bool refused = false; ///< nothing more is stored for the filter
  std::string group{};  ///< `$share/NAME/FILTER`; empty if unknown
};
struct largest_backlogs {
  std::vector<filter_backlog> rows{}; ///< ten at most, the largest first
};
struct backlogs_query {
  using answer = largest_backlogs;
};

// `device_store` asks the next four queries.

struct device_values {
  /// For the first keys, and for at least one; nullopt: there is no such row.
  std::vector<std::optional<std::string>> values{};
};
struct device_values_query {
  using answer = device_values;
  std::vector<std::string> keys{}; ///< see devices/row_keys.hpp
};

struct device_row_page {
  std::vector<std::pair<std::string, std::string>> rows{}; ///< by key
  std::string next{}; ///< the next `after`; empty at the end
};
struct device_scan_query {
  using answer = device_row_page;
  std::vector<std::string> prefixes{}; ///< ascending
  std::string after{};
  std::size_t limit = page_limits::examined_rows;
};
/// Keys are ASCII, so this follows all keys that begin with `prefix`.
std::string key_after_prefix(const std::string& prefix);
/// The part of a long, ascending list of prefixes that the scan of one page
/// needs. Passing the whole list for each page would take quadratic time.
std::vector<std::string> next_prefixes(const std::vector<std::string>& prefixes,
                                       const std::string& after);

struct device_status {
  devices::device_counts counts{};
  /// The nodes that have ended, and on which devices are still online.
  std::vector<devices::node_run> lost{};
  std::int64_t clock_lead_ms = 0; ///< see `devices::set_clock_lead`
  std::int64_t wall_ms = 0;       ///< the shard's time plus that lead
  /// Changes with the progress of any job in this replica; 0: unknown.
  std::uint64_t job_changes = 0;
};
struct device_status_query {
  using answer = device_status;
};

/// The durable subscriptions whose answers another shard publishes.
struct answer_hold_page {
  std::vector<devices::held_filter> rows{};
  std::string next{}; ///< the next `after`; empty at the end
};
struct answer_holds_query {
  using answer = answer_hold_page;
  std::string after{};
};

/// The replica could not read its disk.
struct query_failure {
  std::string message;
};

using shard_query_variant =
  std::variant<status_query, session_query, sessions_query, users_query,
               delayed_query, groups_query, backlogs_query, device_values_query,
               device_scan_query, device_status_query, answer_holds_query,
               shard::stream_read_query, shard::stream_usage_query,
               shard::audit_query, filters_query>;
using shard_query = base::outlined_variant<shard_query_variant>;
using shard_answer_variant =
  std::variant<shard_status, session_answer, session_page, session_users,
               delayed_page, group_page, largest_backlogs, device_values,
               device_row_page, device_status, answer_hold_page,
               shard::stream_page, shard::stream_usages, shard::audit_answer,
               filter_page, query_failure>;
using shard_answer = base::outlined_variant<shard_answer_variant>;
using shard_answer_ptr = std::shared_ptr<shard_answer>;
/// Is called on the shard's reactor, with null if the shard is unavailable.
using query_callback = std::function<void(shard_answer_ptr)>;

/// Which replica may answer a query in a cluster.
enum class freshness : std::uint8_t {
  /// The leader, after a read index. No acknowledged change is missing.
  current,
  /// The same, but a node without a majority reads its own replica.
  current_or_isolated,
  /// This node's replica if it has caught up with the feed, else the leader.
  recent,
};

/// About as many bytes as the value takes in a peer message.
std::size_t size_in_bytes(const offline_session& session);
std::size_t size_in_bytes(const shard_answer& answer);
std::size_t size_in_bytes(const shard_query& query);

} // namespace troupe::actors

extern template class troupe::base::outlined_variant<
  troupe::actors::shard_query_variant>;
extern template class troupe::base::outlined_variant<
  troupe::actors::shard_answer_variant>;
