#pragma once
// A reactor as its listeners, connections and sessions see it.

#include "actors/clients/client_shared.hpp"
#include "actors/clients/connection/client_checks.hpp"
#include "actors/clients/connection/handshake_queue.hpp"
#include "actors/clients/connection/output.hpp"
#include "actors/clients/delivery/catch_up_requests.hpp"
#include "actors/clients/delivery/client_table.hpp"
#include "actors/clients/delivery/router.hpp"
#include "actors/clients/housekeeper.hpp"
#include "actors/clients/load_watch.hpp"
#include "actors/observation/activity.hpp"
#include "actors/routing/routing_reactor.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/read_block.hpp"

namespace troupe::actors {

class group_lines;
class member_watch;
class poison_watch;
class publish_gate;
class stall_watch;
class stream_watch;

class client_reactor : public routing_reactor {
public:
  using shared_type = client_shared;
  ~client_reactor() override;

  client_table& clients() noexcept { return *parts_.clients; }
  actors::router& router() noexcept { return *parts_.router; }
  group_lines& groups() noexcept { return *parts_.groups; }
  member_watch& members() noexcept { return *parts_.members; }
  stall_watch& stalls() noexcept { return *parts_.stalls; }
  poison_watch& poison() noexcept { return *parts_.poison; }
  publish_gate& gate() noexcept { return *parts_.gate; }
  client_checks& checks() const noexcept { return *parts_.checks; }
  housekeeper& housekeeping() noexcept { return *parts_.housekeeping; }
  connect_queue& connects() noexcept { return housekeeping().connects(); }
  stream_watch& stream_waiters() noexcept { return *parts_.stream_waiters; }
  /// In a cluster: calls `then` on this reactor when all messages that the
  /// shard has committed by now have reached its subscribers. It logs nothing.
  /// By then the shard's leader also has the routes that were added before.
  /// @param routes_only  waits only for those, which needs no quorum.
  void after_catch_up(std::uint16_t shard, std::function<void()> then,
                      bool routes_only = false) {
    parts_.catch_ups->add(shard, !routes_only, std::move(then));
  }

  // ---- settings ------------------------------------------------------------

  void set_mqtt(const mqtt_options& to);
  void set_tuning(const actor_options& to);
  void set_observation(const observation_options& to);
  void set_access(std::shared_ptr<const access_control> to);
  /// A tenant was changed or deleted, which may affect connected clients.
  void check_clients() { checks().check_admission(); }
  /// What `of` is here; made if it was not known.
  listener_state& scope(const listener_options& of);
  /// Null if no listener of that name was ever opened here.
  listener_state* find_scope(std::string_view id) noexcept;
  /// @param to  null: there are none.
  void set_rules(std::shared_ptr<const rule_taps> to);
  /// Only if they want an event, or a topic is `ruled` or validated.
  const rule_taps& rules() const noexcept { return *rules_; }
  /// Whether a schema validation covers the topic. Callers that have a
  /// `match_result` read its `validated` instead.
  bool validates(std::string_view topic) const;
  /// @param to  null: there are none.
  void set_streams(std::shared_ptr<const stream_catalog> to);
  const stream_catalog* streams() const noexcept { return streams_.get(); }

  // ---- load ----------------------------------------------------------------

  /// What to do about all that waits.
  const overload_rules::verdict& overload() const noexcept {
    return parts_.load->verdict();
  }
  const overload_options& overload_limits() const noexcept {
    return parts_.load->options();
  }
  /// See `disk_status::is_behind`.
  bool is_storage_behind() const noexcept;
  /// Whether anything but the plain way of a message is wanted: to trace, to
  /// note who is slow, or to drop QoS 0.
  bool watchful() const noexcept { return is_wary_ || tracing(); }
  bool sheds_qos0() const noexcept { return sheds_qos0_; }
  bool slows_publishers() const noexcept { return slows_publishers_; }
  slow_subscriptions& slow_subs() noexcept { return slow_subs_; }
  bool notes_slow() const noexcept { return notes_slow_; }
  /// Null while nobody looks.
  activity* watched() noexcept { return activity_.get(); }
  /// Somebody looks now.
  activity& watch_activity();
  /// Where tests have something throw, see `environment::fault`.
  void may_fail(std::string_view where, std::string_view client = {}) const {
    if (watchful() && shared().options.world.fault)
      shared().options.world.fault(where, client);
  }

  // ---- sockets -------------------------------------------------------------

  /// Where sockets are read into.
  protocol::read_blocks& reads() noexcept { return reads_; }
  output_pool& outputs() noexcept { return outputs_; }
  /// Frees what the reactor itself did not need lately. Once a second.
  void give_memory_back();
  /// Asks for `connection::open` when its turn has come: handshakes leave time
  /// to who is connected.
  handshake_queue& openings() noexcept { return openings_; }
  /// Asks for `connection::read_on` soon, though its socket tells nothing.
  void read_later(client_ref who) { to_read_.push_back(who); }

protected:
  client_reactor(client_shared& shared, const net::reactor_options& options);

  void follow_hooks();
  /// Takes over a new verdict of the `load_watch`.
  void follow_load();

  /// The assembly owns them.
  struct {
    client_table* clients;
    actors::router* router;
    group_lines* groups;
    member_watch* members;
    stall_watch* stalls;
    poison_watch* poison;
    publish_gate* gate;
    client_checks* checks;
    load_watch* load;
    catch_up_requests* catch_ups;
    housekeeper* housekeeping;
    stream_watch* stream_waiters;
  } parts_{};
  std::deque<client_ref> to_read_;

private:
  bool notes_slow_;
  bool is_wary_; ///< `notes_slow_` or `sheds_qos0_`
  bool sheds_qos0_ = false;
  bool slows_publishers_ = false;
  std::vector<std::unique_ptr<listener_state>> scopes_;
  handshake_queue openings_;
  slow_subscriptions slow_subs_;
  std::shared_ptr<const rule_taps> rules_;
  std::shared_ptr<const stream_catalog> streams_;
  protocol::read_blocks reads_;
  output_pool outputs_;
  std::unique_ptr<activity> activity_; ///< null: nobody looks
};

} // namespace troupe::actors
