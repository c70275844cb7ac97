#pragma once
// Everything of the node that lives on one reactor.

#include "actors/clients/connection/client_checks.hpp"
#include "actors/clients/connection/handshake_queue.hpp"
#include "actors/clients/connection/output.hpp"
#include "actors/clients/delivery/catch_up_requests.hpp"
#include "actors/clients/delivery/client_table.hpp"
#include "actors/clients/delivery/router.hpp"
#include "actors/clients/housekeeper.hpp"
#include "actors/clients/load_watch.hpp"
#include "actors/observation/activity.hpp"
#include "actors/observation/metrics.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/observers.hpp"
#include "actors/routing/operator_questions.hpp"
#include "actors/routing/outboxes.hpp"
#include "actors/routing/rule_event.hpp"
#include "actors/runtime/hop_clock.hpp"
#include "actors/shards/shared_state.hpp"
#include "auth/hooks/hook_point.hpp"
#include "net/reactor.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/read_block.hpp"

#include <caf/execution_unit.hpp>

#include <deque>
#include <functional>
#include <mutex>
#include <random>
#include <span>
#include <string>
#include <vector>

namespace troupe::actors {

using auth::hooks::hook_point;

class consumer_relief;
class group_lines;
class member_watch;
class stall_watch;
class poison_watch;
class proposal_pacer;
class publish_gate;
class rule_taps;
class stream_catalog;
class stream_watch;

/// A reactor as an execution unit of CAF: actors that became ready run between
/// two polls. It owns the table of its clients, their router and
/// the outboxes, which it sends when an iteration ends.
///
/// Unless said otherwise, methods are for its thread.
class reactor final : public net::reactor, public caf::execution_unit {
public:
  reactor(shared_state& shared, const net::reactor_options& options);
  ~reactor() override;

  shared_state& shared() noexcept { return shared_; }
  /// As it is now: a reload changes it on each reactor in turn.
  const mqtt_options& mqtt() const noexcept { return mqtt_; }
  void set_mqtt(const mqtt_options& to);
  /// Whether QoS 0 messages are logged for the subscriptions that keep them. A
  /// full disk must not stop them.
  bool keeps_qos0() const noexcept {
    return mqtt_.offline_qos0
           && !shared_.disk_full.load(std::memory_order_relaxed);
  }
  const access_control& access() const noexcept { return checks_.access(); }
  const auth::decision_cache::options& access_cache() const noexcept {
    return checks_.cache();
  }
  const auth::ban_list& bans() const noexcept { return checks_.bans(); }
  void set_access(std::shared_ptr<const access_control> to);
  /// Whether any of these observers listens.
  bool has_any(observers wanted) const noexcept {
    return (observers_ & wanted) != 0;
  }
  /// If so, `access().hooks` is not null.
  bool hooks_want(hook_point point) const noexcept {
    return has_any(observer(point));
  }
  void set_bans(std::shared_ptr<const auth::ban_list> to) {
    checks_.set_bans(std::move(to));
  }
  /// A tenant was changed or deleted, which may affect connected clients.
  void check_clients() { checks_.check_admission(); }
  /// What `of` is here; made if it was not known.
  listener_state& scope(const listener_options& of);
  /// Null if no listener of that name was ever opened here.
  listener_state* find_scope(std::string_view id) noexcept;
  const actor_options& dials() const noexcept { return shared_.options.actors; }
  /// The current values of the hot settings in `[actors]`, of which `dials`
  /// has those of the start.
  const actor_options& tuning() const noexcept { return tuning_; }
  void set_tuning(const actor_options& to);
  /// Whether what shards keep is kept on disk.
  bool keeps_on_disk() const noexcept {
    return shared_.options.storage.has_value();
  }
  /// What to do about all that waits.
  const overload_rules::verdict& overload() const noexcept {
    return load_.verdict();
  }
  const overload_options& overload_limits() const noexcept {
    return load_.options();
  }
  /// Whether anything but the plain way of a message is wanted: to trace, to
  /// note who is slow, or to drop QoS 0. The next three say what.
  bool watchful() const noexcept { return watchful_; }
  bool sheds_qos0() const noexcept { return sheds_qos0_; }
  bool slows_publishers() const noexcept { return slows_publishers_; }
  slow_subscriptions& slow_subs() noexcept { return slow_subs_; }
  bool notes_slow() const noexcept { return notes_slow_; }
  void set_observation(const observation_options& to);
  metrics& numbers() noexcept { return numbers_; }
  const metrics& numbers() const noexcept { return numbers_; }
  std::minstd_rand& random() noexcept { return random_; }
  /// Where sockets are read into.
  protocol::read_blocks& reads() noexcept { return reads_; }
  output_pool& outputs() noexcept { return outputs_; }

  // ---- actors --------------------------------------------------------------

  /// Thread-safe. The caller has taken a reference for us.
  void exec_later(caf::resumable* job) override;
  /// `who` ends by an exception. If all clients need it, so does the process.
  void report_crash(pinned_actor& who, std::string_view what);
  void log(const log_line& line) const { shared_.log(line); }

  // ---- clients -------------------------------------------------------------

  client_table& clients() noexcept { return clients_; }
  /// Where tests have something throw, see `environment::fault`.
  void may_fail(std::string_view where, std::string_view client = {}) const {
    if (watchful_ && shared_.options.world.fault)
      shared_.options.world.fault(where, client);
  }

  // ---- operators -----------------------------------------------------------

  /// Those that wait for an answer of a shard.
  operator_questions& questions() noexcept { return questions_; }
  /// In a cluster: calls `then` on this reactor when all messages that the
  /// shard has committed by now have reached its subscribers. It logs nothing.
  /// By then the shard's leader also has the routes that were added before.
  /// @param routes_only  waits only for those, which needs no quorum.
  void after_catch_up(std::uint16_t shard, std::function<void()> then,
                      bool routes_only = false) {
    catch_ups_.add(shard, !routes_only, std::move(then));
  }
  /// Null while nobody looks.
  activity* watched() noexcept { return activity_.get(); }
  /// Somebody looks now.
  activity& watch_activity();

  // ---- the way of a message ------------------------------------------------

  actors::router& router() noexcept { return router_; }
  group_lines& groups() noexcept { return *groups_; }
  member_watch& members() noexcept { return *members_; }
  stall_watch& stalls() noexcept { return *stalls_; }
  consumer_relief& relief() noexcept { return *relief_; }
  poison_watch& poison() noexcept { return *poison_; }
  actors::outboxes& outboxes() noexcept { return outboxes_; }
  /// For Client Identifiers and other names, but not for topics.
  std::uint16_t shard_of(std::string_view key) const noexcept {
    return shard::shard_of(key, dials().shards);
  }
  std::uint16_t shard_of_topic(std::string_view topic) const noexcept {
    return shard::shard_of_topic(topic, dials().shards, dials().topic_keys);
  }
  /// See `shared_state::retained_in_shard`.
  std::span<const std::atomic<std::int64_t>> retained_counts() const noexcept {
    return std::span{shared_.retained_in_shard}.first(dials().shards);
  }
  /// The arguments of `protocol::choose_way` that do not depend on the
  /// publisher.
  /// @param retains  the message has RETAIN.
  [[gnu::always_inline]] protocol::publish_surroundings
  surroundings_of(std::string_view topic, bool retains, bool retainer_enable,
                  const match_result& to) const {
    protocol::publish_surroundings at;
    // Without the retainer, it still replaces an older retained message.
    at.retains =
      retains
      && (retainer_enable
          || shared_.retained_in_shard[shard_of_topic(topic)].load() > 0);
    at.durable_filter = to.durable;
    at.durable_group = to.durable_group;
    at.disk_full = shared_.disk_full.load(std::memory_order_relaxed);
    at.clustered = shared_.clustered();
    at.stored_by_rule = to.ruled && rules_store_qos0(to);
    at.may_keep_qos0 = to.durable && keeps_qos0();
    return at;
  }
  /// In a cluster, decides when the shards of this reactor propose.
  proposal_pacer& pacer() noexcept { return *pacer_; }
  /// Posts `task` at that time, in place of one that still waits. It is for the
  /// replicas, whose delays are shorter than a tick of the wheel.
  void post_at(std::chrono::steady_clock::time_point at,
               std::function<void()> task);
  publish_gate& gate() noexcept { return *gate_; }
  /// See `node_storage::is_behind`.
  bool is_storage_behind() const noexcept;

  // ---- rules ---------------------------------------------------------------

  /// @param to  null: there are none.
  void set_rules(std::shared_ptr<const rule_taps> to);
  bool rules_want(rule_event x) const noexcept { return has_any(observer(x)); }
  /// Whether a schema validation covers the topic. Callers that have a
  /// `match_result` read its `validated` instead.
  bool validates(std::string_view topic) const;
  /// Only if they want an event, or a topic is `ruled` or validated.
  const rule_taps& rules() const noexcept { return *rules_; }

  // ---- streams -------------------------------------------------------------

  /// @param to  null: there are none.
  void set_streams(std::shared_ptr<const stream_catalog> to);
  const stream_catalog* streams() const noexcept { return streams_.get(); }
  stream_watch& stream_waiters();

  // ---- how long it takes ---------------------------------------------------

  hop_clock& clock() noexcept { return clock_; }
  const hop_clock::received& received_now() noexcept {
    return clock_.received_in(now());
  }
  void wrote(hop_times& what, std::uint64_t end) { clock_.wrote(what, end); }
  /// The time to compare the times of messages with.
  std::chrono::steady_clock::time_point message_now() const noexcept {
    return shared_.message_clock.at(now());
  }
  /// When a message was received, on the steady clock.
  std::chrono::steady_clock::time_point
  arrival_of(const protocol::message& what) const noexcept {
    return (what.is_live() ? what.received_exactly() : what.accepted_at())
           - shared_.message_clock.lead();
  }
  /// The clock between two turns' readings.
  std::chrono::steady_clock::time_point exact_now() const {
    return shared_.options.world.drive ? now()
                                       : std::chrono::steady_clock::now();
  }

  // ---- traces --------------------------------------------------------------

  /// Whether anything is traced: the one thing that is asked otherwise.
  bool tracing() const noexcept { return has_any(by_traces); }
  const trace_set& traces() const noexcept { return *traces_; }
  void set_traces(std::shared_ptr<const trace_set> to);
  /// Which traces follow this message, wherever it is.
  trace_mask traces_of(const protocol::message& what) const;
  trace_event trace_line(std::string_view event) const;
  /// Likewise, with what tells this message from others, in all its lines.
  trace_event trace_line(std::string_view event,
                         const protocol::message& what) const;
  void write_trace(trace_mask to, trace_event&& line) {
    shared_.tracer.write(to, line.take());
  }
  /// What becomes of a message where no client is concerned.
  void trace_message(std::string_view event, const protocol::message& what,
                     shard_position position, std::string_view cause = {});

  // ---- work for later iterations -------------------------------------------

  /// Asks for `connection::open` when its turn has come: handshakes leave time
  /// to who is connected.
  handshake_queue& openings() noexcept { return openings_; }
  connect_queue& connects() noexcept { return housekeeper_.connects(); }
  /// Asks for `connection::read_on` soon, though its socket tells nothing.
  void read_later(client_ref who) { to_read_.push_back(who); }

  /// To be told of work that may be long, and asked whether its rest is for
  /// another turn: others have theirs first.
  work_slice& slice() noexcept { return slice_; }
  /// Runs `f`, the rest of such work, when its turn has come.
  void go_on_later(std::function<void()> f) {
    unfinished_.push_back(std::move(f));
  }

  /// Asks for `session::checkpoint` within a second.
  void checkpoint_later(client_ref who) { housekeeper_.checkpoint_later(who); }
  /// Asks for `session::resend_overdue` within a second.
  void resend_later(client_ref who) { housekeeper_.resend_later(who); }
  /// Asks for `connection::release_buffers` until it is quiet.
  void release_later(client_ref who) { housekeeper_.release_later(who); }
  /// Frees what the reactor itself did not need lately. Once a second.
  void give_memory_back();

  // ---- subscriptions and their order ---------------------------------------

  /// The shards that may publish a message for the filter.
  template <class F>
  void for_each_source_of(std::string_view filter, F&& f) const {
    shard::for_each_source_of(filter, dials().shards, dials().topic_keys,
                              std::forward<F>(f));
  }
  /// The shards to which a durable subscription of the filter is sent.
  template <class F>
  void for_each_shard_of(std::string_view filter, F&& f) const {
    shard::for_each_shard_of(filter, dials().shards, dials().topic_keys,
                             std::forward<F>(f));
  }

  /// The shards that have a shared group of the filter. After a split, shard 0
  /// has each group, for the messages from before.
  template <class F>
  void for_each_group_shard(std::string_view filter, F&& f) const {
    bool lacks_first = shared_.layout.sequence() != 0;
    for_each_source_of(filter, [&](std::uint16_t shard) {
      lacks_first = lacks_first && shard != 0;
      f(shard);
    });
    if (lacks_first)
      f(std::uint16_t{0});
  }

  /// The shards whose feeds may have messages for a filter. The events of a
  /// client come from the shard of its session, whatever their topic.
  template <class F>
  void for_each_feed_of(std::string_view filter, F&& f) const {
    const bool is_client_event =
      filter.starts_with("$SYS/brokers/")
      && filter.find("/clients/") != std::string_view::npos;
    for_each_source_of(is_client_event ? std::string_view{"#"} : filter,
                       std::forward<F>(f));
  }
  /// In a cluster: asks the leaders of those shards for the filter's messages.
  /// Each call needs one `remove_route` on the same reactor.
  void add_route(std::string_view filter, bool is_qos0 = false) {
    if (shared_.clustered())
      change_route(filter, true, is_qos0);
  }
  void remove_route(std::string_view filter, bool is_qos0 = false) {
    if (shared_.clustered())
      change_route(filter, false, is_qos0);
  }

  // ---- a split; see `node_switch` ------------------------------------------

  /// The map has changed. No reactor may run meanwhile.
  void begin_switch();
  /// All messages from before the cut are delivered.
  void end_switch() noexcept { switched_until_ = now(); }
  /// Whether the map has changed, and shard 0 still delivers for all shards.
  bool is_switching() const noexcept { return switched_until_ == shard::never; }
  /// Whether that was so at this time, or later.
  bool was_switching(shard::time_point since) const noexcept {
    return since <= switched_until_;
  }
  /// The keys by which the path without a log keeps its order.
  const protocol::topic_keys& order_keys() const noexcept {
    return is_switching() ? shared_.layout.first_map().keys
                          : dials().topic_keys;
  }
  /// Whether that path still orders messages as for one shard.
  bool has_one_log() const noexcept {
    return dials().shards == 1 || is_switching();
  }
  /// Gives a route of the only shard to the shards of the new map.
  void move_route(std::string_view filter, bool is_qos0 = false);
  /// Whether another reactor's thread runs this iteration.
  bool is_helped() const noexcept { return helper_ != nullptr; }
  /// Whether the calling thread runs an iteration of any reactor.
  static bool is_caller() noexcept;

  /// For tests: one turn at a time of their own, without a thread.
  using net::reactor::turn;

private:
  void run_ready() override;
  bool has_ready() override;
  bool may_read() override;
  void before_flush() override;
  void begin_of_turn() override;
  void end_of_turn() override;
  void after_task() override { clients_.handle_mail(); }
  void on_start() override;
  void turn_took(std::chrono::steady_clock::duration length) override;
  void failed(std::string_view what) override;
  void note_watchful() noexcept {
    watchful_ = tracing() || notes_slow_ || sheds_qos0_;
  }

  void follow_hooks(const access_control& to);
  bool rules_store_qos0(const match_result& to) const;
  void change_route(std::string_view filter, bool adds, bool is_qos0);
  void wake_others();
  void run_openings();
  void run_unfinished();
  void begin_slice(std::chrono::steady_clock::time_point at);
  /// Lets shards propose what `pacer_` has held back.
  void propose_due_entries();

  // What the ways of messages look at first, side by side.
  shared_state& shared_;
  bool watchful_ = false; ///< `tracing()`, or one of the next two
  bool notes_slow_ = false;
  bool sheds_qos0_ = false;
  bool slows_publishers_ = false;
  observers observers_ = 0;
  work_slice slice_;
  hop_clock clock_{*this};
  mqtt_options mqtt_;
  actor_options tuning_;
  client_checks checks_;
  std::vector<std::unique_ptr<listener_state>> scopes_;
  handshake_queue openings_;
  std::deque<client_ref> to_read_;
  std::deque<std::function<void()>> unfinished_; ///< long work
  metrics numbers_;
  load_watch load_;
  slow_subscriptions slow_subs_;
  std::shared_ptr<const trace_set> traces_;
  std::shared_ptr<const rule_taps> rules_;
  std::minstd_rand random_;
  protocol::read_blocks reads_;
  output_pool outputs_;
  std::deque<caf::resumable*> ready_;
  std::mutex remote_mutex_;
  std::vector<caf::resumable*> remote_; ///< guarded by remote_mutex_
  std::vector<caf::resumable*> taken_;
  std::atomic<bool> has_remote_{false};
  /// Homes that got work from here in this turn and may be asleep.
  std::vector<reactor*> to_wake_;
  std::vector<reactor*> waking_;
  /// Up to this many items sent in an iteration, it is cheaper to run the
  /// iteration of a sleeping receiver than to wake it.
  static constexpr std::size_t help_at_most = 256;
  reactor* helper_ = nullptr; ///< whose thread takes this turn, if not its own

  client_table clients_;
  actors::outboxes outboxes_;
  actors::router router_;
  std::unique_ptr<group_lines> groups_;
  std::unique_ptr<member_watch> members_;
  std::unique_ptr<stall_watch> stalls_;
  std::unique_ptr<consumer_relief> relief_;
  std::unique_ptr<poison_watch> poison_;
  std::unique_ptr<proposal_pacer> pacer_;
  std::chrono::steady_clock::time_point timed_task_at_ = shard::never;
  std::function<void()> timed_task_; ///< see `post_at`
  std::unique_ptr<publish_gate> gate_;
  catch_up_requests catch_ups_{*this};
  housekeeper housekeeper_{*this};
  operator_questions questions_;
  shard::time_point switched_until_ = shard::time_point::min();
  std::unique_ptr<activity> activity_; ///< null: nobody looks
  std::shared_ptr<const stream_catalog> streams_;
  std::unique_ptr<stream_watch> stream_watch_; ///< null until a reader waits

public:
  /// The mailbox for batches of other reactors.
  actor_of<dispatcher_interface> dispatcher_handle;
  void start_housekeeping() { housekeeper_.start(); }
};

} // namespace troupe::actors
