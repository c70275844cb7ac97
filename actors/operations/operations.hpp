#pragma once
// Questions and commands of operators to reactors, shards and the disk.

#include "actors/clients/client_info.hpp"
#include "actors/node.hpp"
#include "actors/operations/client_messages.hpp"
#include "actors/operations/tracked_messages.hpp"
#include "actors/queries/shard_query.hpp"
#include "base/result.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// Each call waits on the caller's thread, which is no reactor, ten seconds for
/// a shard at most. Reactors are asked for so many clients at a time that these
/// do not notice. Thread-safe; between `node::start` and `node::stop`.
class operations {
public:
  static constexpr std::chrono::seconds patience{10};
  /// For the backlogs of a connected client, which is shown even without them.
  static constexpr std::chrono::milliseconds detail_timeout{500};

  /// @param tenant  if not empty, the clients and sessions of all other tenants
  ///                and of the head office count as missing. Pages and counts
  ///                of clients follow `client_query::tenant` instead.
  explicit operations(node& of, std::string tenant = {})
    : of_(of),
      shared_(of.shared()),
      tenant_(std::move(tenant)) {}

  // ---- clients -------------------------------------------------------------

  std::optional<client_info> client(const std::string& client_id);

  /// Of a list by pages. Empty lists and texts let all through.
  struct client_query {
    std::vector<std::string> client_ids;
    std::vector<std::string> user_names;
    std::string like_client_id; ///< a part of it
    std::string like_user_name;
    std::string address; ///< without port
    std::string listener;
    std::optional<bool> clean_start;
    std::optional<int> version;                         ///< 3, 4 or 5
    std::optional<std::chrono::seconds> connected_most; ///< for so long
    std::optional<std::chrono::seconds> connected_least;
    std::string tenant;
    /// Clients whose IDs sort after this one are only counted in `passed`,
    /// which is much cheaper. That count follows no filters but
    /// `like_client_id`, `user_names`, `listener` and `tenant`.
    std::optional<std::string> last_wanted_id;
    std::string after_id; ///< Clients up to this ID are left out.

    bool takes_all() const;
    bool takes(const client_info& x) const;
  };
  struct client_page {
    std::vector<client_info> rows;
    std::size_t passed = 0; ///< that were found before these
    bool more = false;      ///< there are further ones
    std::uint64_t next = 0; ///< if there are more: the place to go on from
  };
  /// Goes through clients in the order of their places, which they keep as long
  /// as they are connected, and no further than it has to.
  /// @param from  `next` of the previous page of the same query
  client_page clients(const client_query& which, std::size_t skip,
                      std::size_t most, std::uint64_t from = 0);
  /// All that pass.
  std::size_t count_clients(const client_query& which);
  /// Connected clients for whom at least `queued` messages wait, or whose
  /// sockets have taken nothing for `blocked`; the first `most` of each
  /// reactor.
  std::vector<client_info> behind(std::size_t queued,
                                  std::chrono::milliseconds blocked,
                                  std::size_t most);

  /// Whether the node with this number may have clients. It has none once every
  /// shard has applied the end of its last incarnation. It is true in doubt.
  bool may_have_clients(std::uint32_t node_number) const;

  /// Ends the connection; with `discard` its session, too.
  /// @returns false: it is not connected.
  bool disconnect(const std::string& client_id, bool discard);

  // ---- durable sessions without a connection -------------------------------

  // A shard's leader answers these. A node without a majority reads its own
  // replica, and the error is `unavailable` if it has none.

  /// @param with_messages  fills in `kept_messages`, for `messages_for`.
  base::result<std::optional<offline_session>>
  offline(const std::string& client_id, bool with_messages = false);
  base::result<std::uint64_t> count_offline();
  /// Messages that wait for it in shards. Counting reads them, so it has
  /// limits.
  struct waiting_messages {
    std::uint64_t count = 0;
    bool more = false; ///< there are more than that
  };
  waiting_messages waiting_for(const offline_session& who) const;
  waiting_messages
  waiting_for(const std::string& client_id,
              const std::vector<shard::cursor>& unread,
              std::chrono::milliseconds timeout = detail_timeout) const;
  /// The stored messages of a connected client's shared groups, as of the last
  /// sweep. @returns nullopt if it has no group, or a shard does not answer.
  std::optional<std::uint64_t>
  shared_backlog(const std::string& client_id) const;
  /// The oldest `most` of its messages. @returns nullopt: no answer in time.
  std::optional<std::vector<open_message>>
  messages_for(const offline_session& who, open_messages which,
               std::size_t most);
  /// Calls `use` for each session, in the order of a `shard_walk`, until it
  /// returns false.
  /// @param query  its cursor is a client id of any shard, and its limit is the
  ///               size of the first page.
  base::result<void>
  for_each_offline(const std::function<bool(offline_session&&)>& use,
                   sessions_query query = {});

  enum class outcome : std::uint8_t {
    done, ///< and committed
    none, ///< there was no such thing
    late, ///< no answer in time: it may be done later
  };
  /// Whether a session of this tenant, or of none, is visible.
  bool sees(std::string_view tenant) const noexcept {
    return tenant_.empty() || tenant == tenant_;
  }
  /// Ends a session without a connection, as Clean Start does.
  outcome end_session(const std::string& client_id);
  /// Ends a session of exactly this tenant, or of none if the tenant is empty,
  /// and takes it from its connection if it has one.
  outcome discard_session(const std::string& client_id);

  /// Keeps messages for a group though it has no members, or no longer. The
  /// name and the filter are valid. @returns false if a shard did not say in
  /// time that this is committed.
  bool declare_group(const shard::filter_name& name, bool declared);

  // ---- messages ------------------------------------------------------------

  struct retained_found {
    std::vector<protocol::message_ptr> rows;
    bool more = false;
    bool late = false; ///< no answer in time
    std::size_t skipped = 0;
  };
  /// Lists the messages in the order of a `shard_walk`.
  /// @param skip  rows are read and dropped first.
  /// @param after  a topic; the list begins behind it without reading up to it.
  retained_found retained(const std::string& filter, std::size_t most,
                          std::size_t skip = 0, const std::string& after = {});
  outcome remove_retained(const std::string& topic);

  struct publication {
    std::string topic; ///< a valid name
    std::string payload;
    protocol::qos qos = protocol::qos::at_most_once;
    bool retain = false;
    std::uint32_t delay_seconds = 0;
    tracking_ptr tracking{};
  };
  struct published {
    bool late = false;
    /// No matching subscribers is among them.
    protocol::reason_code reason = protocol::reason_code::success;
    std::size_t filters = 0; ///< of connected clients that match
    bool committed = false;
    std::size_t payload_max = 0; ///< bytes, if it was Packet too large
    std::string refusal{};       ///< why a schema validation has refused it
  };
  /// Waits until it is accepted, and on the disk if a client's PUBACK would
  /// promise that.
  published publish(const publication& what);

  // ---- activity ------------------------------------------------------------

  struct busy_client {
    std::string client_id;
    std::string listener;
    double messages = 0; ///< a second, both ways
    double bytes = 0;    ///< likewise
    std::uint64_t queued = 0;
    std::chrono::milliseconds blocked_for{0};
  };
  struct busy_topic {
    std::string name;
    double messages = 0; ///< a second
    double bytes = 0;    ///< of payloads, likewise
  };
  struct activity_found {
    /// Since the question before; 0: there was none for a while, rates are 0.
    std::chrono::milliseconds over{0};
    std::vector<busy_client> busiest; ///< by messages
    std::vector<busy_client> largest; ///< by bytes
    std::vector<busy_client> longest; ///< by messages that wait
    std::vector<busy_client> slowest; ///< by how long they have read nothing
    std::vector<busy_topic> topics;
    bool topics_are_lower_bounds = false; ///< there were too many names
  };
  activity_found look(std::size_t most);

private:
  /// For each connection on its reactor, so many in one turn.
  void on_clients(const std::function<void(reactor&, connection&)>& f) const;
  /// Lets `begin(routing_reactor&, client_ref)` ask something of shards in that
  /// name.
  /// @returns the answer; nullopt: it did not come in time.
  std::optional<client_event>
  ask(std::size_t on, std::function<void(routing_reactor&, client_ref)> begin,
      std::chrono::milliseconds timeout = patience) const;
  /// Proposes the commands from reactor `on`, and waits until the shard has
  /// applied them and all that the reactor sent before. False: not in time.
  bool apply(std::size_t on, std::uint16_t shard,
             std::vector<shard::command> commands = {}) const;
  /// Claims the session with Clean Start, and releases it at once.
  outcome replace_session(const shard::claim_command& claim) const;
  /// Reads what a shard has for a session. Null: no answer in time.
  fetched_page_ptr fetch(const std::string& client_id, std::uint16_t shard,
                         std::uint64_t after, std::size_t limit,
                         std::chrono::milliseconds timeout = patience) const;

  node& of_;
  shared_state& shared_;
  std::string tenant_;
};

} // namespace troupe::actors
