#pragma once
// Everything of the node that lives on one reactor.

#include "actors/clients/admission.hpp"
#include "actors/clients/client_checks.hpp"
#include "actors/clients/client_news.hpp"
#include "actors/clients/drain_gate.hpp"
#include "actors/clients/handshake_queue.hpp"
#include "actors/clients/housekeeper.hpp"
#include "actors/clients/left_publications.hpp"
#include "actors/clients/output.hpp"
#include "actors/observation/activity.hpp"
#include "actors/observation/alarm_board.hpp"
#include "actors/observation/hop_clock.hpp"
#include "actors/observation/load_watch.hpp"
#include "actors/observation/metrics.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/observation/tracer.hpp"
#include "actors/observation/waiting_messages.hpp"
#include "actors/options.hpp"
#include "actors/routing/batch.hpp"
#include "actors/routing/operator_questions.hpp"
#include "actors/routing/pinned_actor.hpp"
#include "actors/routing/subscription_index.hpp"
#include "actors/rules/rule_event.hpp"
#include "actors/shards/ended_lives.hpp"
#include "actors/shards/latest_lives.hpp"
#include "actors/shards/node_quota.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "actors/shards/record_board.hpp"
#include "net/reactor.hpp"
#include "protocol/read_block.hpp"
#include "shard/time_base.hpp"

#include <caf/execution_unit.hpp>

#include <deque>
#include <functional>
#include <mutex>
#include <random>
#include <string>
#include <vector>

namespace troupe::actors {

class connection;
class dispatcher;
class reactor;
class rule_taps;
class session;
class shard_actor;

/// Where logs go; the node does not know how they are written.
enum class log_level : std::uint8_t { debug, info, warning, error };
struct log_line {
  log_level level = log_level::info;
  std::string_view cause = {};    ///< a fixed text: the rate limit is per cause
  std::string_view text = {};     ///< what happened, in words
  std::string_view client = {};   ///< client identifier, may be empty
  std::string_view peer = {};     ///< address, may be empty
  std::string_view user = {};     ///< user name, may be empty
  std::string_view listener = {}; ///< `tcp:default`, may be empty
  std::string_view topic = {};    ///< name or filter, may be empty
  bool always = false;            ///< whatever rate limit and level are
};
using log_sink = std::function<void(const log_line&)>;

/// What all reactors of a node share; made first, destroyed last.
struct shared_state {
  shared_state(caf::actor_system& actors, const node_options& settings,
               log_sink sink);

  /// Whether other nodes have a part in what shards do.
  bool clustered() const noexcept {
    return options.life != shard::node_life::alone;
  }

  caf::actor_system& system;
  node_options options;
  log_sink log;
  std::vector<std::unique_ptr<reactor>> reactors;
  reclaimer graveyard;
  subscription_index index;
  std::vector<actor_of<shard_interface>> shards; ///< by shard number
  /// The same actors; for their reactors, until these end.
  std::vector<shard_actor*> shard_actors;

  /// Credit in use: items that reactor `from` has under way to `to`.
  struct alignas(64) credit_cell {
    std::atomic<std::uint32_t> used{0};
    std::atomic<bool> wanted{false}; ///< `from` waits for it
  };
  credit_cell& credit(std::size_t from, std::size_t to) {
    return credits[from * options.actors.reactors + to];
  }
  std::vector<credit_cell> credits;
  /// Commands that reactor `from` has under way to shards.
  std::vector<credit_cell> shard_credits;

  /// Retained messages by shard, so that nobody asks those without any. Raised
  /// before a message is routed; a subscriber reads it after it joined the
  /// index, so either of the two sees the other.
  std::vector<std::atomic<std::int64_t>> retained_in_shard;
  node_quota retained_quota;
  node_quota delayed_quota;

  /// How times are stored; set before the reactors run. Null: they are not.
  const shard::time_base* times = nullptr;
  /// The way a message that comes now will be read of the disk, so that all
  /// who have it agree when it expires.
  shard::time_point as_stored(shard::time_point x) const noexcept {
    return times == nullptr ? x : times->rounded(x);
  }

  record_board records{*this};
  actors::ended_lives ended_lives;
  actors::latest_lives latest_lives;
  waiting_messages waiting; ///< in queues of sessions
  actors::admission admission;
  actors::tracer tracer;
  client_news news;
  alarm_board alarms;
  drain_gate drain;

  std::atomic<std::size_t> connections{0};
  std::atomic<bool> stopping{false};
  std::atomic<bool> takes_clients{true}; ///< else those that come wait
  /// No majority of the cluster's nodes answers: nobody new is taken.
  std::atomic<bool> cut_off{false};
  /// From then on nobody new is taken, unless a majority answers again. A node
  /// that wakes up from a pause reads CONNECTs before it finds itself
  /// `cut_off`.
  std::atomic<shard::time_point> claims_until{shard::never};
  /// Operators' questions are given up: the node is about to end.
  std::atomic<bool> no_more_questions{false};
  /// Nothing is taken that would need the disk.
  std::atomic<bool> disk_full{false};
  /// This cluster node serves no clients, because its disk is full or stalled.
  std::atomic<bool> withdrawn{false};
  /// If this node has no lease, the cause is its disk and not the other nodes.
  std::atomic<bool> disk_faulty{false};
  /// The process has more memory than it should: nobody new is taken.
  std::atomic<bool> memory_high{false};

  /// A part without which no client can be served has failed: ends the process
  /// with its reason, see `node_options::on_failure`. Any thread.
  void fail(std::string_view what);

  /// The other nodes have ended this life of the node while it was away: see
  /// `node_options::on_given_up`. Any thread.
  void given_up();
  /// Ends all clients, or those that `by` is for, on their reactors. Any
  /// thread.
  void end_clients(const kick& by);

  /// `$exclusive/` filters and the hash of who holds them.
  bool hold_exclusive(std::string_view filter, std::uint64_t client);
  void release_exclusive(std::string_view filter, std::uint64_t client);

private:
  std::mutex exclusive_mutex_;
  std::unordered_map<std::string, std::uint64_t> exclusive_;
  std::atomic<bool> given_up_{false};
};

/// A reactor as an execution unit of CAF: actors that became ready run between
/// two polls. Holds the clients that live here, routes what they publish and
/// collects what goes to other reactors and to shards until the turn ends.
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
  const access_control& access() const noexcept { return checks_.access(); }
  const auth::decision_cache::options& access_cache() const noexcept {
    return checks_.cache();
  }
  const auth::ban_list& bans() const noexcept { return checks_.bans(); }
  void set_access(std::shared_ptr<const access_control> to) {
    checks_.set_access(std::move(to));
  }
  void set_bans(std::shared_ptr<const auth::ban_list> to) {
    checks_.set_bans(std::move(to));
  }
  /// What `of` is here; made if it was not known.
  listener_state& scope(const listener_options& of);
  /// Null if no listener of that name was ever opened here.
  listener_state* find_scope(std::string_view id) noexcept;
  const actor_options& dials() const noexcept { return shared_.options.actors; }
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

  /// What references to clients of this reactor have in common.
  client_ref whose() const noexcept {
    return {0, 0, static_cast<std::uint16_t>(index()), shared_.options.life};
  }
  /// A place for a new connection; its handle is kept until `leave`.
  client_ref enter(connection& who, actor_of<connection_interface> handle);
  void set_session(client_ref who, session* its,
                   actor_of<session_interface> handle);
  void leave(client_ref who);
  /// Sessions that end tell what they have on its way to shards.
  left_publications& left_behind() noexcept { return left_behind_; }
  connection* connection_of(client_ref who) noexcept;
  session* session_of(client_ref who) noexcept;
  /// What was done for a client threw `what`: it ends, and no other does. Not
  /// before the next turn, as lists of subscribers may be gone through just
  /// now.
  void client_failed(client_ref who, std::string_view what);
  /// Runs `f()` for a client; `client_failed` if it throws.
  template <class F>
  void guarded(client_ref who, F&& f) {
    try {
      f();
    } catch (const std::exception& e) {
      client_failed(who, e.what());
    }
  }
  /// Where tests have something throw, see `environment::fault`.
  void may_fail(std::string_view where, std::string_view client = {}) const {
    if (watchful_ && shared_.options.world.fault)
      shared_.options.world.fault(where, client);
  }
  template <class F>
  void for_each_connection(F&& f) {
    for (std::size_t i = 0; i < clients_.size(); ++i)
      if (auto* x = clients_[i].connected)
        f(*x);
  }

  /// Calls `f(connection&)` for those of `count` places from `first` on.
  /// @returns false: there are none behind them.
  template <class F>
  bool for_each_connection(std::size_t first, std::size_t count, F&& f) {
    const auto end = std::min(clients_.size(), first + count);
    for (std::size_t i = first; i < end; ++i)
      if (auto* x = clients_[i].connected)
        f(*x);
    return end < clients_.size();
  }

  // ---- operators -----------------------------------------------------------

  /// Those that wait for an answer of a shard.
  operator_questions& questions() noexcept { return questions_; }
  /// In a cluster: calls `then` on this reactor when all messages that the
  /// shard has committed by now have reached its subscribers. It logs nothing.
  void after_catch_up(std::uint16_t shard, std::function<void()> then);
  /// Null while nobody looks.
  activity* watched() noexcept { return activity_.get(); }
  /// Somebody looks now.
  activity& watch_activity();

  // ---- the way of a message ------------------------------------------------

  /// What `topic` matches. Valid until the next call.
  const match_result& match(std::string_view topic);

  /// To all live subscribers of the node, and one member of each group.
  /// @param publisher   whose group cursors to use; may be null.
  /// @returns whether anybody was to have it.
  bool route(message_ptr message, shard_position position,
             const match_result& to, session* publisher);

  /// To one member of `group` other than `except`.
  /// @returns false if there is none.
  bool route_to_group(const message_ptr& message, shard_position position,
                      shared_group& group, session* publisher,
                      client_ref except, std::uint32_t attempts,
                      std::uint32_t failures = 0);
  /// A message that a member could not keep goes to another one, to the
  /// group's shard, or is dropped with a reason.
  void redeliver(const message_ptr& message, shard_position position,
                 shared_group& group, client_ref from, std::uint32_t attempts);

  // ---- rules ---------------------------------------------------------------

  /// @param to  null: there are none.
  void set_rules(std::shared_ptr<const rule_taps> to);
  bool rules_want(rule_event x) const noexcept {
    return (rule_events_ & bit_of(x)) != 0;
  }
  /// Only if they want an event, or a match is `ruled`.
  const rule_taps& rules() const noexcept { return *rules_; }
  /// A message that is `ruled` takes the direct path.
  void tell_rules(const message_ptr& message, const match_result& to);

  // ---- how long it takes ---------------------------------------------------

  hop_clock& clock() noexcept { return clock_; }
  const hop_clock::received& received_now() noexcept {
    return clock_.received_in(now());
  }
  void wrote(hop_times& what, std::uint64_t end) { clock_.wrote(what, end); }
  /// The clock between two turns' readings.
  std::chrono::steady_clock::time_point exact_now() const {
    return shared_.options.world.drive ? now()
                                       : std::chrono::steady_clock::now();
  }

  // ---- traces --------------------------------------------------------------

  /// Whether anything is traced: the one thing that is asked otherwise.
  bool tracing() const noexcept { return tracing_; }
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

  /// A message that the node itself publishes: wills, `$SYS`.
  void publish(const message_ptr& message);

  /// Puts one command to the others of this turn.
  void to_shard(std::uint16_t shard, shard::command&& what);
  std::uint16_t shard_of(std::string_view key) const noexcept {
    return shard::shard_of(key, dials().shards);
  }
  /// In a cluster, decides when the shards of this reactor propose.
  proposal_pacer& pacer() noexcept { return pacer_; }
  /// Puts one event to the others of this turn; for clients that live here it
  /// is carried out at once.
  void to_client(client_ref who, client_event&& what);

  /// Sends what has come together for other reactors and shards; at the end
  /// of a turn, and before an acknowledgement that leaves earlier.
  void send_batches();
  /// Carries out a batch of another reactor, behind those that came before.
  void carry_out(const batch_ptr& in);
  /// Whether as much as may be waits behind such batches.
  bool line_is_full() const noexcept {
    return shared_.credit(index(), index()).used.load(std::memory_order_relaxed)
           >= dials().credit;
  }

  /// Whether no socket is read, since others have yet to take what was sent.
  bool stalled() const noexcept { return stalled_; }

  /// Asks for `connection::open` when its turn has come: handshakes leave time
  /// to who is connected.
  handshake_queue& openings() noexcept { return openings_; }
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
  /// Asks for `connection::release_buffers` until it is quiet.
  void release_later(client_ref who) { housekeeper_.release_later(who); }
  /// Frees what the reactor itself did not need lately. Once a second.
  void give_memory_back();

  // ---- subscriptions and their order ---------------------------------------

  /// The shards a filter's messages can be in.
  template <class F>
  void for_each_shard_of(std::string_view filter, F&& f) const {
    shard::for_each_shard_of(filter, dials().shards, std::forward<F>(f));
  }

  /// For tests: one turn at a time of their own, without a thread.
  using net::reactor::turn;

private:
  void run_ready() override;
  bool has_ready() override;
  bool may_read() override;
  void before_flush() override;
  void begin_of_turn() override;
  void end_of_turn() override;
  void on_start() override;
  void turn_took(std::chrono::steady_clock::duration length) override;
  void failed(std::string_view what) override;
  void note_watchful() noexcept {
    watchful_ = tracing_ || notes_slow_ || sheds_qos0_;
  }

  /// @param last  as of `session::deliver`.
  void deliver_here(const message_ptr& message, message_ptr* last,
                    shard_position position,
                    std::span<filter_node* const> nodes);
  void handle(client_ref who, client_event& what);
  void carry_on();
  void carry_out(batch& in, batch::item& what);
  /// For what shards have for clients here, if there is no time for it now or
  /// others wait before.
  batch& end_of_line();
  batch& outbox(std::size_t to);
  void wake_others();
  bool deliver_to_member(to_member& what);
  std::size_t pick(const shared_group& group, const group_members& members,
                   const message_ptr& message, session* publisher);
  void run_openings();
  void run_unfinished();
  /// Lets shards propose what `pacer_` has held back.
  void propose_due_entries();

  struct place {
    connection* connected = nullptr;
    session* its = nullptr;
    actor_of<connection_interface> connection_handle;
    actor_of<session_interface> session_handle;
    std::uint16_t generation = 1;
    std::uint32_t next_free = 0;
  };
  struct cached_match {
    std::uint64_t hash = 0;
    std::uint64_t version = 0;
    std::string topic;
    match_result result;
  };

  // What the ways of messages look at first, side by side.
  shared_state& shared_;
  bool watchful_ = false; ///< any of the next three
  bool tracing_ = false;
  bool notes_slow_ = false;
  bool sheds_qos0_ = false;
  bool slows_publishers_ = false;
  rule_events rule_events_ = 0;
  work_slice slice_;
  hop_clock clock_{*this};
  mqtt_options mqtt_;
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
  /// Items sent to others in this turn. Up to `help_at_most` it is cheaper to
  /// take the turn of who sleeps than to wake it.
  std::size_t sent_in_turn_ = 0;
  static constexpr std::size_t help_at_most = 256;
  reactor* helper_ = nullptr; ///< whose thread takes this turn, if not its own
  std::uint64_t turn_began_ = 0;
  std::uint64_t turn_before_ = 0; ///< likewise, of the turn before
  /// Batches that are being carried out, and those behind them. Messages have
  /// their order by it: what a shard here has for clients here is put behind.
  struct waiting_batch {
    batch_ptr what;
    std::uint64_t turn;   ///< the last one that ended before it was here
    std::size_t done = 0; ///< items
  };
  std::deque<waiting_batch> line_;
  bool stalled_ = false;

  std::vector<place> clients_;
  std::uint32_t first_free_ = no_place;
  static constexpr std::uint32_t no_place = 0xFFFF'FFFF;

  std::vector<cached_match> cache_;
  const cached_match* last_match_ = nullptr;
  match_result uncached_;
  std::vector<batch_ptr> outboxes_;               ///< by reactor
  std::vector<command_batch_ptr> shard_outboxes_; ///< by shard
  std::vector<std::uint16_t> shards_to_send_;
  proposal_pacer pacer_{dials().shards, dials().reactors};
  /// Of all reactors, by reactor.
  std::vector<actor_of<dispatcher_interface>> dispatchers_;
  housekeeper housekeeper_{*this};
  operator_questions questions_;
  left_publications left_behind_;
  std::unique_ptr<activity> activity_; ///< null: nobody looks

  struct overlap {
    session* who;
    packed_options options;
    std::uint32_t identifier;
    std::vector<std::uint32_t> more;
  };
  std::vector<overlap> overlaps_; ///< scratch of `deliver_here`

  friend struct node_builder;

public:
  /// The mailbox for batches of other reactors.
  actor_of<dispatcher_interface> dispatcher_handle;
  /// Called once all reactors have dispatchers.
  void connect_reactors();
  void start_housekeeping() { housekeeper_.start(); }
};

} // namespace troupe::actors
