#include "actors/routing/reactor.hpp"

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/shards/copied_files.hpp"
#include "protocol/hash.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <bit>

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
    here().carry_out(in);
  }
};

shared_state::shared_state(caf::actor_system& actors,
                           const node_options& settings, log_sink sink)
  : system(actors),
    options(settings),
    log(std::move(sink)),
    graveyard(settings.actors.reactors,
              [this] {
                for (auto& x : reactors)
                  x->wake();
              }),
    index(settings.actors.reactors, graveyard, settings.world.random()),
    credits(settings.actors.reactors * settings.actors.reactors),
    shard_credits(settings.actors.reactors),
    retained_in_shard(settings.actors.shards),
    admission(settings.admission),
    tracer({settings.trace_directory},
           [this](const std::shared_ptr<const trace_set>& now) {
             for (auto& x : reactors)
               x->post([on = x.get(), now] { on->set_traces(now); });
           }) {}

void shared_state::fail(std::string_view what) {
  if (options.on_failure)
    options.on_failure(what);
}

void shared_state::given_up() {
  // A withdrawn node is told again when it returns, and restarts then.
  if (withdrawn.load() || given_up_.exchange(true))
    return;
  if (options.on_given_up)
    options.on_given_up();
  else
    fail("the cluster declared this node dead because it was silent for too "
         "long, so it has to restart");
}

void shared_state::end_clients(const kick& by) {
  for (const auto& x : reactors)
    x->post([on = &*x, by] {
      std::vector<connection*> all;
      on->for_each_connection([&](connection& one) { all.push_back(&one); });
      for (auto* one : all)
        one->handle(by);
    });
}

bool shared_state::hold_exclusive(std::string_view filter,
                                  std::uint64_t client) {
  std::lock_guard guard(exclusive_mutex_);
  return exclusive_.try_emplace(std::string{filter}, client).first->second
         == client;
}

void shared_state::release_exclusive(std::string_view filter,
                                     std::uint64_t client) {
  std::lock_guard guard(exclusive_mutex_);
  if (const auto at = exclusive_.find(std::string{filter});
      at != exclusive_.end() && at->second == client)
    exclusive_.erase(at);
}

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
    checks_(*this, shared.options.access),
    openings_(shared.options.observation.max_handshakes),
    load_(*this, shared.options.observation.overload),
    slow_subs_(shared.options.observation.slow_subs),
    traces_(std::make_shared<const trace_set>()),
    random_(shared.options.world.random()),
    reads_(shared.options.actors.read_buffer),
    cache_(shared.options.actors.match_cache),
    outboxes_(shared.options.actors.reactors),
    shard_outboxes_(shared.options.actors.shards) {
  dispatcher_handle = spawn_pinned<dispatcher>(shared.system, *this).handle;
}

reactor::~reactor() = default;

void reactor::connect_reactors() {
  for (const auto& x : shared_.reactors)
    dispatchers_.push_back(x->dispatcher_handle);
}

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
  const bool helps = helper_ == nullptr && sent_in_turn_ <= help_at_most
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
         || (!to_read_.empty() && may_read());
}

void reactor::run_openings() {
  // An exchange of keys takes a fraction of a millisecond.
  constexpr std::chrono::milliseconds most{1};
  const auto until = std::chrono::steady_clock::now() + most;
  while (const auto who = openings_.next()) {
    if (auto* x = connection_of(*who))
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
  if (openings_.has_next())
    run_openings();
}

/// At least one of each kind, so that all work comes to its end.
void reactor::run_unfinished() {
  slice_.begin(std::chrono::steady_clock::now());
  for (auto left = unfinished_.size(); left != 0 && !slice_.over(); --left) {
    const auto go_on = std::move(unfinished_.front());
    unfinished_.pop_front();
    go_on();
  }
  if (to_read_.empty() || !may_read())
    return;
  slice_.begin(std::chrono::steady_clock::now());
  for (auto left = to_read_.size(); left != 0 && !slice_.over(); --left) {
    const auto who = to_read_.front();
    to_read_.pop_front();
    if (auto* x = connection_of(who))
      x->read_on();
  }
}

// ---- settings --------------------------------------------------------------

void reactor::set_mqtt(const mqtt_options& to) {
  mqtt_ = to;
  for (const auto& x : scopes_)
    x->change(x->options(), mqtt_);
}

void reactor::set_observation(const observation_options& to) {
  load_.set_options(to.overload);
  slow_subs_.set_options(to.slow_subs);
  notes_slow_ = to.slow_subs.enable;
  note_watchful();
  openings_.limit(to.max_handshakes);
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

// ---- clients ---------------------------------------------------------------

client_ref reactor::enter(connection& who,
                          actor_of<connection_interface> handle) {
  std::uint32_t slot = first_free_;
  if (slot == no_place) {
    slot = static_cast<std::uint32_t>(clients_.size());
    clients_.emplace_back();
  } else {
    first_free_ = clients_[slot].next_free;
  }
  auto& x = clients_[slot];
  x.connected = &who;
  x.connection_handle = std::move(handle);
  auto made = whose();
  made.slot = slot;
  made.generation = x.generation;
  return made;
}

void reactor::set_session(client_ref who, session* its,
                          actor_of<session_interface> handle) {
  clients_[who.slot].its = its;
  clients_[who.slot].session_handle = std::move(handle);
}

void reactor::leave(client_ref who) {
  auto& x = clients_[who.slot];
  if (x.generation != who.generation)
    return;
  x.connected = nullptr;
  x.its = nullptr;
  x.connection_handle = nullptr;
  x.session_handle = nullptr;
  x.generation = x.generation == 0xFFFF
                   ? std::uint16_t{1}
                   : static_cast<std::uint16_t>(x.generation + 1);
  x.next_free = first_free_;
  first_free_ = who.slot;
}

connection* reactor::connection_of(client_ref who) noexcept {
  return who.slot < clients_.size()
             && clients_[who.slot].generation == who.generation
           ? clients_[who.slot].connected
           : nullptr;
}

session* reactor::session_of(client_ref who) noexcept {
  return who.slot < clients_.size()
             && clients_[who.slot].generation == who.generation
           ? clients_[who.slot].its
           : nullptr;
}

void reactor::client_failed(client_ref who, std::string_view what) {
  const auto* its = session_of(who);
  log({.level = log_level::error,
       .cause = "actor.crash",
       .text =
         "an exception closed the client's connection: " + std::string{what},
       .client = its == nullptr ? std::string_view{} : its->client_id()});
  post([this, who] {
    if (auto* x = connection_of(who))
      x->close(protocol::reason_code::unspecified_error, "internal error");
  });
}

// ---- turns -----------------------------------------------------------------

activity& reactor::watch_activity() {
  if (!activity_)
    activity_ = std::make_unique<activity>();
  activity_->until = now() + activity::patience;
  return *activity_;
}

void reactor::before_flush() {
  if (shared_.clustered())
    propose_due_entries();
  send_batches();
  clock_.batches_sent();
  if (sent_in_turn_ > help_at_most)
    wake_others(); // they work while this one writes
}

void reactor::begin_of_turn() {
  helper_ = std::exchange(driven, this);
  sent_in_turn_ = 0;
  turn_before_ = std::exchange(turn_began_, shared_.graveyard.turn_began());
  slice_.begin(now());
  if (load_.look(now())) {
    const auto level = load_.verdict().level;
    sheds_qos0_ = level >= overload_level::shedding;
    slows_publishers_ = level >= overload_level::slowing;
    note_watchful();
  }
}

bool reactor::may_read() {
  const auto limit = dials().credit;
  const auto over = [&](shared_state::credit_cell& x) {
    if (x.used.load(std::memory_order_acquire) < limit)
      return false;
    x.wanted.store(true, std::memory_order_release);
    return x.used.load(std::memory_order_acquire) >= limit;
  };
  bool stalled = over(shared_.shard_credits[index()]);
  for (std::size_t r = 0; r < outboxes_.size() && !stalled; ++r)
    stalled = over(shared_.credit(index(), r));
  if (stalled && !stalled_)
    count(numbers_.credit_stalls);
  stalled_ = stalled;
  return !stalled;
}

void reactor::end_of_turn() {
  if (!holds_output()) {
    send_batches(); // what flushing and timers brought up
    // Not while a batch here still names what others may free.
    shared_.graveyard.turn_ended(index(), line_.empty() ? turn_began_
                                                        : line_.front().turn);
  } else {
    clock_.batches_wait();
  }
  wake_others();
  driven = std::exchange(helper_, nullptr);
}

void reactor::turn_took(std::chrono::steady_clock::duration length) {
  if (shared_.options.world.drive)
    length = {}; // its clock stands still meanwhile
  clock_.turn_took(length);
}

void reactor::give_memory_back() {
  reads_.trim();
  outputs_.trim();
  if (activity_ && now() > activity_->until)
    activity_.reset();
}

} // namespace troupe::actors
