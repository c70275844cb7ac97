#include "actors/shards/reactor.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/publish_gate.hpp"
#include "actors/clients/groups/consumer_relief.hpp"
#include "actors/clients/groups/group_lines.hpp"
#include "actors/clients/groups/member_watch.hpp"
#include "actors/clients/groups/poison_watch.hpp"
#include "actors/clients/groups/stall_watch.hpp"
#include "actors/clients/login/connect_queue.hpp"
#include "actors/rules/rule_taps.hpp"
#include "actors/shards/copied_files.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/streams/stream_watch.hpp"
#include "auth/hooks/hook_table.hpp"

#include <caf/all.hpp>

#include <algorithm>

namespace troupe::actors {

/// Takes the batches that other reactors send to clients here.
class dispatcher final
  : public typed_pinned_actor<dispatcher, dispatcher_interface> {
public:
  using typed_pinned_actor::typed_pinned_actor;
  const char* name() const override { return "dispatcher"; }
  actor_kind kind() const noexcept override { return actor_kind::dispatcher; }
  void handle(const batch_ptr& in) {
    here().may_fail("dispatcher");
    here().router().receive(in);
  }
};

namespace {
/// The reactor that this thread drives at the moment; null on other threads.
thread_local reactor* driven = nullptr;
} // namespace

reactor::reactor(shared_state& shared, const net::reactor_options& options)
  : net::reactor(options),
    caf::execution_unit(&shared.system),
    shared_(shared),
    watchful_(shared.options.observation.slow_subs.enable),
    notes_slow_(watchful_),
    slice_(shared.options.actors.slice),
    mqtt_(shared.options.mqtt),
    tuning_(shared.options.actors),
    checks_(*this, shared.options.access),
    openings_(shared.options.observation.max_handshakes),
    load_(*this, shared.options.observation.overload),
    slow_subs_(shared.options.observation.slow_subs),
    traces_(std::make_shared<const trace_set>()),
    random_(shared.options.world.random()),
    reads_(shared.options.actors.read_buffer),
    clients_(*this, options.index, shared.options.life),
    outboxes_(shared, options.index, numbers_),
    router_(*this),
    groups_(std::make_unique<group_lines>(*this)),
    members_(std::make_unique<member_watch>(*this)),
    stalls_(std::make_unique<stall_watch>(*this)),
    relief_(std::make_unique<consumer_relief>()),
    poison_(std::make_unique<poison_watch>(*this)),
    pacer_(
      std::make_unique<proposal_pacer>(dials().shards, dials().batch_interval)),
    gate_(std::make_unique<publish_gate>(*this,
                                         shared.options.observation.overload)) {
  dispatcher_handle = spawn_pinned<dispatcher>(shared.system, *this).handle;
  follow_hooks(access());
}

reactor::~reactor() = default;

void reactor::on_start() {
  const auto& options = shared().options;
  if (options.actors.own_file_tables && options.storage)
    for (const auto* database : {"log.db", "state.db"})
      close_copied_files(options.storage->directory / database);
  start_housekeeping();
}

// ---- actors ----------------------------------------------------------------

void reactor::exec_later(caf::resumable* job) {
  if (on_this_thread()) {
    ready_.push_back(job);
    return;
  }
  {
    std::lock_guard guard(remote_mutex_);
    remote_.push_back(job);
  }
  has_remote_.store(true, std::memory_order_release);
  if (driven == nullptr)
    wake();
  else if (std::find(driven->to_wake_.begin(), driven->to_wake_.end(), this)
           == driven->to_wake_.end())
    driven->to_wake_.push_back(this);
}

void reactor::wake_others() {
  // Little to do: this thread does it for who sleeps. Much to do: wake them,
  // so that both work at once. A descriptor means nothing on a thread with
  // another file table, and help does not nest.
  const bool helps = helper_ == nullptr
                     && outboxes_.sent_in_turn() <= help_at_most
                     && !dials().own_file_tables;
  waking_.swap(to_wake_);
  for (auto* other : waking_)
    if (helps)
      other->help();
    else
      other->wake();
  waking_.clear();
}

bool reactor::has_ready() {
  return !ready_.empty() || !unfinished_.empty() || openings_.has_next()
         || has_remote_.load(std::memory_order_acquire)
         || ((!to_read_.empty() || gate_->is_ready()) && may_read());
}

void reactor::run_openings() {
  // An exchange of keys takes a fraction of a millisecond.
  constexpr std::chrono::milliseconds most{1};
  const auto until = std::chrono::steady_clock::now() + most;
  while (const auto who = openings_.next()) {
    if (auto* x = clients_.connection_of(*who))
      x->open();
    if (std::chrono::steady_clock::now() >= until)
      return;
  }
}

void reactor::run_ready() {
  if (has_remote_.exchange(false, std::memory_order_acq_rel)) {
    {
      std::lock_guard guard(remote_mutex_);
      taken_.swap(remote_);
    }
    ready_.insert(ready_.end(), taken_.begin(), taken_.end());
    taken_.clear();
  }
  for (auto left = ready_.size(); left > 0; --left) {
    auto* job = ready_.front();
    ready_.pop_front();
    if (job->resume(this, 0) == caf::resumable::resume_later)
      ready_.push_back(job);
    else
      caf::intrusive_ptr_release(job);
  }
  if (!unfinished_.empty() || !to_read_.empty())
    run_unfinished();
  if (gate_->is_ready() && may_read()) {
    begin_slice(std::chrono::steady_clock::now());
    gate_->serve();
  }
  if (openings_.has_next())
    run_openings();
}

void reactor::begin_slice(std::chrono::steady_clock::time_point at) {
  // A consumer's acknowledgements are read only between two slices.
  slice_.begin(at, gate_->window().favours_consumers() ? 10 : 1);
}

/// At least one of each kind, so that all work comes to its end.
void reactor::run_unfinished() {
  begin_slice(std::chrono::steady_clock::now());
  for (auto left = unfinished_.size(); left != 0 && !slice_.over(); --left) {
    const auto go_on = std::move(unfinished_.front());
    unfinished_.pop_front();
    go_on();
  }
  if (to_read_.empty() || !may_read())
    return;
  begin_slice(std::chrono::steady_clock::now());
  for (auto left = to_read_.size(); left != 0 && !slice_.over(); --left) {
    const auto who = to_read_.front();
    to_read_.pop_front();
    if (auto* x = clients_.connection_of(who))
      x->read_on();
  }
}

// ---- settings --------------------------------------------------------------

void reactor::set_mqtt(const mqtt_options& to) {
  mqtt_ = to;
  for (const auto& x : scopes_)
    x->change(x->options(), mqtt_);
}

void reactor::set_tuning(const actor_options& to) {
  tuning_ = to;
  limit_turns(to.sockets_per_turn, to.bytes_per_turn);
  router_.set_limits(to.credit, to.match_cache);
}

void reactor::set_observation(const observation_options& to) {
  load_.set_options(to.overload);
  gate_->set_options(to.overload);
  slow_subs_.set_options(to.slow_subs);
  notes_slow_ = to.slow_subs.enable;
  note_watchful();
  openings_.limit(to.max_handshakes);
}

void reactor::set_access(std::shared_ptr<const access_control> to) {
  follow_hooks(*to);
  checks_.set_access(std::move(to));
}

void reactor::follow_hooks(const access_control& to) {
  observers_ = with_hooks(observers_, to.hooks ? to.hooks->points() : 0);
  router_.set_hooks(to.hooks.get());
  if (to.hooks && !rules_) // Hooks make messages `ruled`.
    rules_ = std::make_shared<rule_taps>();
}

void reactor::set_rules(std::shared_ptr<const rule_taps> to) {
  rules_ = std::move(to);
  observers_ = with_rules(observers_, rules_ ? rules_->events() : 0);
  router_.set_rules(rules_.get());
  follow_hooks(access());
}

bool reactor::validates(std::string_view topic) const {
  return rules_ != nullptr && rules_->validates(topic);
}

void reactor::set_streams(std::shared_ptr<const stream_catalog> to) {
  streams_ = std::move(to);
  router_.set_streams(streams_.get());
}

stream_watch& reactor::stream_waiters() {
  if (!stream_watch_)
    stream_watch_ = std::make_unique<stream_watch>(*this);
  return *stream_watch_;
}

bool reactor::rules_store_qos0(const match_result& to) const {
  return rules_->store_qos0(to);
}

listener_state* reactor::find_scope(std::string_view id) noexcept {
  for (const auto& x : scopes_)
    if (x->id() == id)
      return x.get();
  return nullptr;
}

listener_state& reactor::scope(const listener_options& of) {
  if (auto* known = find_scope(of.id())) {
    known->change(of, mqtt_);
    return *known;
  }
  return *scopes_.emplace_back(std::make_unique<listener_state>(of, mqtt_));
}

void reactor::report_crash(pinned_actor& who, std::string_view what) {
  const auto text = "an actor (" + std::string{who.name()}
                    + ") ended by an exception: " + std::string{what};
  log({log_level::error, "actor.crash", text, {}, {}});
  if (who.kind() != actor_kind::other)
    shared_.fail(text);
}

void reactor::failed(std::string_view what) {
  shared_.fail("reactor " + std::to_string(index())
               + " ended by an exception: " + std::string{what});
}

// ---- turns -----------------------------------------------------------------

activity& reactor::watch_activity() {
  if (!activity_)
    activity_ = std::make_unique<activity>();
  activity_->until = now() + activity::patience;
  return *activity_;
}

void reactor::change_route(std::string_view filter, bool adds, bool is_qos0) {
  const route_change change{route_of(filter, shared_.route_seed), adds,
                            is_qos0};
  for_each_feed_of(filter, [&](std::uint16_t shard) {
    outboxes_.for_shard(shard).routes.push_back(change);
  });
}

void reactor::move_route(std::string_view filter, bool is_qos0) {
  if (!shared_.clustered())
    return;
  add_route(filter, is_qos0);
  // Shard 0 holds this change back until the cut.
  outboxes_.for_shard(0).routes.push_back(
    {route_of(filter, shared_.route_seed), false, is_qos0});
}

void reactor::begin_switch() {
  switched_until_ = shard::never;
  outboxes_.grow(dials().shards);
  pacer_->grow(dials().shards);
  catch_ups_.grow(dials().shards);
  connects().grow(dials().shards);
}

bool reactor::is_caller() noexcept { return driven != nullptr; }

void reactor::propose_due_entries() {
  const bool stopping = shared_.stopping.load(std::memory_order_relaxed);
  for (const auto due : pacer_->take_due(stopping ? shard::never : now()))
    shared_.shard_actors[due]->propose_held_commands();
  pacer_->end_round();
}

void reactor::post_at(std::chrono::steady_clock::time_point at,
                      std::function<void()> task) {
  timed_task_at_ = at;
  timed_task_ = std::move(task);
  set_turn_deadline(std::min(next_deadline(), at));
}

bool reactor::is_storage_behind() const noexcept {
  return shared_.storage != nullptr && overload_limits().enable
         && shared_.storage->is_behind(overload_limits().max_inflight_bytes,
                                       now());
}

void reactor::before_flush() {
  if (shared_.clustered())
    propose_due_entries();
  outboxes_.send();
  clock_.batches_sent();
  if (outboxes_.sent_in_turn() > help_at_most)
    wake_others(); // they work while this one writes
}

void reactor::begin_of_turn() {
  helper_ = std::exchange(driven, this);
  outboxes_.begin_turn();
  router_.begin_turn(shared_.graveyard.turn_began());
  gate_->begin_turn();
  begin_slice(now());
  if (relief_->update(now()))
    count(numbers_.shared_pauses);
  if (!shared_.clustered()) // In a cluster, the feeds carry the pause.
    numbers_.congested_shards.store(relief_->pauses_publishers() ? 1 : 0,
                                    std::memory_order_relaxed);
  if (now() >= groups_->next_review())
    groups_->review();
  if (now() >= timed_task_at_) {
    timed_task_at_ = shard::never;
    post(std::exchange(timed_task_, {}));
  }
  if (load_.look(now())) {
    const auto level = load_.verdict().level;
    sheds_qos0_ = level >= overload_level::shedding;
    slows_publishers_ = level >= overload_level::slowing;
    note_watchful();
  }
  clients_.handle_mail();
}

bool reactor::may_read() { return outboxes_.check_credit(tuning_.credit); }

void reactor::end_of_turn() {
  if (!holds_output()) {
    outboxes_.send(); // what flushing and timers brought up
    // Not while a batch here still names what others may free.
    shared_.graveyard.turn_ended(index(), router_.oldest_turn());
  } else {
    clock_.batches_wait();
  }
  // Nothing tells the gate that other threads have made room.
  constexpr std::chrono::milliseconds gate_look{2};
  set_turn_deadline(
    std::min({pacer_->next_deadline(), groups_->next_review(), timed_task_at_,
              relief_->next_update(),
              gate_->has_waiting() ? now() + gate_look : shard::never}));
  wake_others();
  driven = std::exchange(helper_, nullptr);
}

void reactor::turn_took(std::chrono::steady_clock::duration length) {
  if (shared_.options.world.drive)
    length = {}; // its clock stands still meanwhile
  clock_.turn_took(length);
  relief_->note_work(length);
}

void reactor::give_memory_back() {
  reads_.trim();
  outputs_.trim();
  if (activity_ && now() > activity_->until)
    activity_.reset();
}

} // namespace troupe::actors
