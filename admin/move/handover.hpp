#pragma once
// One batch of a hand-over: its clients, and the steps that both directions
// take for all of them at once.

#include "actors/operations/offline_sessions.hpp"
#include "admin/move/listed_filters.hpp"
#include "admin/move/remote_session.hpp"
#include "admin/operations/operation.hpp"
#include "server/move/link_barrier.hpp"

#include <deque>
#include <map>
#include <set>

namespace troupe::server {
class shared_access;
} // namespace troupe::server

namespace troupe::admin::move {

/// Returns the value. @throws net::drivers::failure  the error.
template <class T>
T demand(base::result<T>&& result) {
  if (result)
    return std::move(*result);
  throw result.error().kind == base::error_kind::unavailable
    ? net::drivers::unavailable(result.error().message)
    : net::drivers::rejected(result.error().message);
}

struct remote_subscription {
  std::string filter; ///< as the client has written it
  protocol::qos qos{};
};

struct moved_client {
  enum class outcome : std::uint8_t {
    open,
    moved,
    already,
    no_session,
    failed
  };

  std::string id;
  /// At the other broker, from a list that may be outdated.
  std::vector<remote_subscription> subscriptions{};
  outcome result = outcome::open;
  std::string error{};
  std::size_t messages = 0;
  std::size_t dead_letters = 0;

  actors::session_answer here{};
  std::string tenant{};                       ///< of `here`
  std::optional<boost::json::object> there{}; ///< the other broker's row
  actors::record_ptr record{};                ///< after the latest `edit`
  message_list backlog{};                     ///< after `read_backlogs`
  std::optional<message_list> staged{};       ///< for the next `edit`
  std::unique_ptr<remote_session> remote{};
  /// The topic and `returned_id` of what an interrupted `back` may have copied.
  std::set<std::pair<std::string, std::string>> returned{};
  std::set<std::string>
    from_link{}; ///< tells the messages that it has repeated

  /// Sets `subscriptions` to rows of the other broker's list.
  void set_subscriptions(const boost::json::array& rows);
  /// Makes `subscriptions` what the client has written, or fails the client.
  void resolve_subscriptions(listed_filters& filters);
  bool is_here() const { return here.offline || here.owner; }
  void fail(std::string why);
};
using clients = std::vector<moved_client*>;

/// Those that have no result yet, and for which `condition` holds.
clients
open_of(const clients& all,
        const std::function<bool(const moved_client&)>& condition = nullptr);

/// Fills in `here` and `tenant`.
/// @param disconnects  see `actors::visit_connected`.
/// @throws net::drivers::failure
void locate(const operation_context& context, const clients& all,
            const std::optional<std::string>& disconnects = {});

/// The methods skip the clients that have a result. What fails for one client
/// gives it the result `failed`, and what fails for all is thrown as a
/// `net::drivers::failure`. Both brokers are then in a state from which another
/// hand-over, in either direction, loses nothing.
class handover {
public:
  /// What one thread keeps between the clients that it serves.
  struct worker {
    worker(const net::drivers::http_options& options, std::stop_token stop)
      : api{options, std::move(stop)} {}
    rules::connectors::emqx_api api;
  };

  /// @throws net::drivers::failure  without `[move]`.
  /// @param groups  for `listed_filters`
  handover(const operation_context& context, std::string tenant,
           std::string groups = {});

  const operation_context& context() const { return context_; }
  const server::link_options& link() const { return *link_; }
  const std::string& tenant() const { return tenant_; }
  const std::string& groups() const { return groups_; }
  /// For the thread that calls `each`, between those calls.
  rules::connectors::emqx_api& api() { return workers_.front().api; }
  bool keeps_qos0() const { return keeps_qos0_; }
  /// The mountpoints of this node's listeners, up to their first placeholder.
  const std::vector<std::string>& mountpoints() const { return mountpoints_; }
  std::stop_token stopping() const;

  /// Calls `step` for many clients at the same time.
  void each(const clients& all,
            const std::function<void(moved_client&, worker&)>& step);
  /// Fills in `here` and `there`.
  void look_up(const clients& all);
  /// Makes `connect` reach a session of an EMQX cluster at its own node. EMQX
  /// drops messages that are on their way to a node which the session has left.
  void find_nodes();
  /// Logs in at `move.server` and at each node that was found.
  void check_logins() const;
  /// @param node  its name at the other broker; empty for any.
  std::unique_ptr<remote_session> connect(const std::string& client_id,
                                          std::uint32_t expiry_s,
                                          const std::string& node = {}) const;
  /// Whether a hand-over, and not the client, has last had its session there.
  bool was_last_there(const moved_client& client) const;
  /// Whether this is a built-in user who cannot log in to the batch's tenant.
  bool is_foreign_user(std::string_view name) const;
  /// Waits five seconds at most for the link.
  base::result<void>
  test_link(server::link_direction way = server::link_direction::both);
  /// Does nothing without open clients.
  void wait_for_link(const clients& all,
                     server::link_direction way = server::link_direction::both);
  void wait_for_link(server::link_direction way = server::link_direction::both);
  /// A connection that is nobody's session.
  std::unique_ptr<remote_session>
  connect_own(const std::string& node = {}) const;

  /// Stores the edits that `fill` makes, and renews `record`.
  void edit(const clients& all,
            const std::function<void(moved_client&, actors::session_edit&)>&
              fill = nullptr);
  void read_backlogs(const clients& all);
  /// Stores the messages that `take` returns as dead letters, and then ends the
  /// sessions here.
  void end_here(const clients& all, const std::string& reason,
                const std::function<message_list(moved_client&)>& take);

private:
  const operation_context& context_;
  const std::string tenant_;
  const std::string groups_;
  std::shared_ptr<const server::link_options> link_;
  rules::sinks::rule_service* rules_ = nullptr;
  const server::shared_access* accounts_ = nullptr;
  bool keeps_qos0_ = false;
  std::vector<std::string> mountpoints_;
  bool has_own_listener_ = false; ///< It gives its clients the tenant.
  std::optional<server::link_barrier> barrier_;
  std::deque<worker> workers_;
  std::map<std::string, std::string> hosts_; ///< by node; see `find_nodes`
};

/// The record's unreleased messages, and then the backlog.
message_list queue_of(const moved_client& client);

/// Says why `take_sessions` would fail the client at once, or is empty.
std::string obstacle_to_take(const handover& batch, const moved_client& client);
/// Moves the sessions from the other broker to this one.
void take_sessions(handover& batch, const clients& all);
/// Says why `return_sessions` would fail the client at once, or is empty.
std::string obstacle_to_return(const handover& batch,
                               const moved_client& client);
/// Moves the sessions from this broker to the other one.
void return_sessions(handover& batch, const clients& all);

} // namespace troupe::admin::move
