#include "actors/shards/shard_actor.hpp"

#include "actors/shards/direct_path.hpp"
#include "actors/shards/feed_path.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/replica_driver.hpp"
#include "actors/shards/split/held_work.hpp"
#include "actors/shards/split/node_switch.hpp"
#include "shard/log/memory_log.hpp"

#include <caf/all.hpp>

#include <cassert>

namespace troupe::actors {

namespace {

/// The log's delay: a timer of the wheel, or the next turn.
struct delayed_call final : net::timing_wheel::timer {
  std::function<void()> what;
  void on_timer() override {
    const auto run = std::move(what);
    delete this;
    run();
  }
};

/// Runs `f` after `delay`, unless `actor` has ended by then.
void call_after(pinned_on<reactor>& actor, std::chrono::milliseconds delay,
                std::function<void()> f) {
  auto* call = new delayed_call;
  call->what = [&actor, alive = caf::strong_actor_ptr{actor.ctrl()},
                run = std::move(f)] {
    if (!actor.ended())
      run();
  };
  auto& on = actor.here();
  if (delay.count() == 0)
    on.post([call] { call->on_timer(); });
  else
    on.wheel().arm(*call, on.now() + delay);
}

} // namespace

// ---- start -----------------------------------------------------------------

shard_actor::shard_actor(caf::actor_config& config, reactor& on,
                         std::uint16_t shard)
  : typed_pinned_actor(config, on),
    access_(on, shard) {
  if (access_.clustered()) {
    auto path = std::make_unique<feed_path>(*this, access_, proposer_,
                                            [this] { feed_advanced(); });
    feed_path_ = path.get();
    path_ = std::move(path);
  } else {
    path_ = std::make_unique<direct_path>(access_, proposer_);
  }
  make_replica();
  access_.set_log(std::make_unique<shard::memory_log>(
    on.dials().log_commit_delay,
    [this](std::chrono::milliseconds delay, std::function<void()> f) {
      call_after(*this, delay, std::move(f));
    },
    [this](shard::log_index index, const shard::entry_ptr& entry) {
      replica_->committed(index, entry);
    }));
}

shard_actor::~shard_actor() = default;

shard_actor& add_shard_actor(shared_state& node) {
  const auto number = static_cast<std::uint16_t>(node.shards.size());
  auto made = spawn_pinned<shard_actor>(
    node.system, *node.reactors[number % node.reactors.size()], number);
  node.shards.push_back(std::move(made.handle));
  return *node.shard_actors.emplace_back(made.self);
}

shard_feed& shard_actor::feed() const noexcept { return feed_path_->feed(); }

feed_consumer& shard_actor::consumer() const noexcept {
  return feed_path_->consumer();
}

void shard_actor::make_replica() {
  replica_ =
    std::make_unique<replica_driver>(*this, access_, quota_, proposer_, *path_);
}

void shard_actor::recover(node_storage& from) {
  phase_ = phase::recovered;
  access_.set_storage(from);
  if (access_.clustered() && !from.stores_replica(number())) {
    replica_.reset();
    here().shared().locations.set_local(number(), false);
  } else {
    replica_->load(!here().shared().options.world.make_log);
  }
  open_log(std::nullopt);
}

void shard_actor::open_log(std::optional<inherited_shard> inherited) {
  auto& from = disk();
  const auto& make_log = here().shared().options.world.make_log;
  const auto applied = replica_ ? replica_->replica().applied() : 0;
  auto on_committed = [this](shard::log_index index,
                             const shard::entry_ptr& entry) {
    replica_->committed(index, entry);
  };
  if (make_log) {
    // Entries after the applied one may be overwritten, so the log reports
    // those that are committed.
    access_.set_log(make_log(
      {number(), from.log(), from.times(), applied, std::move(on_committed),
       [this](const shard::entry_ptr& entry) { lost(entry); }, here(),
       [this] { return access_.time(); }, std::move(inherited)}));
  } else {
    access_.set_log(std::make_unique<shard::local_log>(
      number(), from.log(), from.times(), applied, std::move(on_committed)));
  }
  path_->recovered(applied);
  quota_.count_kept(false);
  update_gauges();
}

void shard_actor::inherit(node_storage& from, const inherited_shard& how,
                          std::function<void()> begun) {
  assert(phase_ == phase::recovered && (how.has_rows || access_.clustered()));
  access_.set_storage(from);
  auto open = [this, how, tell = std::move(begun)] {
    open_log(how);
    if (how.was_running && access_.clustered())
      consumer().begin_at(shard::split_record::first_index);
    if (how.was_running && replica_)
      replica_->start();
    phase_ = how.was_running ? phase::running : phase::beginning;
    propose();
    if (replica_)
      replica_->arm();
    tell();
  };
  if (how.has_rows)
    return replica_->load_inherited(std::move(open));
  replica_.reset();
  here().shared().locations.set_local(number(), false);
  open();
}

void shard_actor::after_division(std::function<void()> then) {
  after_division_ = std::move(then);
  review_division();
}

void shard_actor::review_division() {
  if (!after_division_ || ended())
    return;
  // A blank replica takes no entries, and from now on only divided rows.
  const bool is_blank = access_.clustered() && access_.log().voters().empty()
                        && state().applied_index() == 0;
  if (!replica_
      || (!replica_->is_installing()
          && (is_blank || state().shard_count() != 1)))
    std::exchange(after_division_, nullptr)();
}

void shard_actor::begin() {
  phase_ = phase::beginning;
  propose();
}

void shard_actor::begin_now() {
  phase_ = phase::running;
  if (replica_)
    replica_->start();
  path_->add_start();
}

void shard_actor::on_end() {
  if (replica_)
    replica_->stop();
  backup_.drop_capture();
  net::timing_wheel::disarm(pause_);
}

// ---- proposing -------------------------------------------------------------

void shard_actor::handle(const command_batch_ptr& in) {
  here().may_fail("shard");
  if (held_ && !in->is_for_only_shard) [[unlikely]] {
    if (number() != 0) { // Its first leader must hear of all routes.
      for (const auto& change : std::exchange(in->routes, {}))
        consumer().client().change_route(change);
      return held_->take(*in, false);
    }
    held_->take(*in, true);
  }
  if (path_->receive(*in))
    propose();
}

void shard_actor::propose() {
  if (number() == 0 && here().shared().layout.is_splitting()) [[unlikely]]
    here().shared().splitting->advance_soon();
  if (!path_->prepare_proposal(pause_.armed()) || phase_ == phase::recovered
      || (replica_ && !replica_->prepare_proposal(phase_ == phase::beginning)))
    return;
  if (phase_ == phase::beginning)
    begin_now();
  if (path_->propose())
    replica_->apply_next();
}

void shard_actor::propose_held_commands() {
  if (ended())
    return;
  feed().send_held();
  propose();
}

void shard_actor::lost(const shard::entry_ptr& entry) {
  if (entry != proposer_.pending())
    return;
  proposer_.take_back();
  if (replica_)
    replica_->arm();
}

void shard_actor::feed_advanced() {
  if (consumer().take_new_totals()) {
    quota_.count_kept(false);
    update_gauges();
  }
  if (proposer_.pending() == nullptr)
    quota_.note_settled();
  const bool has_settled = consumer().take_settled();
  if (replica_) {
    if (has_settled) // the timer did not run for the pending entry
      replica_->arm();
    replica_->apply_ready();
  }
  propose();
}

bool shard_actor::busy() const noexcept {
  if (replica_ && replica_->is_stalled()) // It will never catch up.
    return !is_drained();
  return proposer_.pending() != nullptr || proposer_.has_commands()
         || phase_ == phase::beginning || path_->is_busy()
         || here().shared().layout.is_splitting()
         || (replica_ && !replica_->is_caught_up());
}

void shard_actor::pause_proposals(std::chrono::milliseconds limit) {
  if (!ended())
    here().wheel().arm(pause_, here().now() + limit);
}

void shard_actor::resume_proposals() {
  net::timing_wheel::disarm(pause_);
  if (!ended())
    propose();
}

// ---- a split ---------------------------------------------------------------

void shard_actor::hold_work() {
  held_ = std::make_unique<held_work>(here().numbers());
}

bool shard_actor::is_drained() const noexcept {
  return phase_ == phase::running && proposer_.pending() == nullptr
         && !proposer_.has_commands() && path_->is_drained();
}

void shard_actor::release_work(split_share& share, bool fences_all) {
  if (ended())
    return;
  handle_mail();
  const auto held = std::exchange(held_, nullptr);
  if (fences_all)
    share.fenced = held->publishers();
  path_->adopt(share);
  held->release([this](command_batch& in) { path_->receive(in); });
  propose();
}

// ---- queries ---------------------------------------------------------------

bool shard_actor::may_answer_locally(freshness wanted) const {
  if (wanted == freshness::current || !replica_ || !has_replica()
      || replica_->is_installing())
    return false;
  return here().shared().cut_off.load()
         || (wanted == freshness::recent && consumer().is_replica_level());
}

void shard_actor::ask(shard_query query, freshness wanted,
                      std::chrono::milliseconds timeout, query_callback reply) {
  if (ended())
    return reply(nullptr);
  count(here().numbers().shard_queries);
  if (!access_.clustered())
    return replica_->queries().run(query, std::move(reply));
  const bool is_local = may_answer_locally(wanted);
  query_callback finish = [this, query, wanted, timeout, is_local,
                           tell = std::move(reply)](shard_answer_ptr answer) {
    if (!answer && is_local) // the replica has moved away, or got a snapshot
      return ask(query, freshness::current, timeout, tell);
    if (!answer && may_answer_locally(wanted)) // the node has lost its majority
      return ask(query, wanted, timeout, tell);
    if (!answer)
      count(here().numbers().shard_queries_failed);
    tell(std::move(answer));
  };
  if (is_local)
    return replica_->queries().run(query, std::move(finish));
  if (here().shared().cut_off.load())
    return finish(nullptr);
  consumer().queries().add(std::move(query), here().now(), timeout,
                           std::move(finish));
  feed().run();
}

// ---- the replica -----------------------------------------------------------

bool shard_actor::open_replica() {
  if (ended() || eraser_.is_active())
    return false;
  make_replica();
  replica_->start();
  return true;
}

void shard_actor::close_replica() {
  replica_->flush(); // the eraser finds the indexed filters on the disk
  eraser_.begin(replica_->replica().open_reads());
  replica_.reset();
  here().shared().locations.set_local(number(), false);
  disk().shares().update(number(), {}, disk().quota_bytes());
  quota_.count_kept(false);
  update_gauges();
  consumer().replica_closed();
  propose(); // it may have waited for the replica
}

void shard_actor::replace(shard::log_index index,
                          std::shared_ptr<std::vector<storage::row>> rows,
                          std::function<void()> taken) {
  replica_->replace(index, std::move(rows), std::move(taken));
}

void shard_actor::appended(shard::log_index index) {
  if (index == storage::appended::erased)
    eraser_.log_erased();
  else if (!ended())
    access_.log().appended(index);
}

void shard_actor::answered(shard::disk_finds&& found) {
  if (replica_)
    replica_->answered(std::move(found));
  else
    eraser_.read_finished();
}

void shard_actor::stored(shard::log_index index) {
  if (replica_)
    replica_->stored(index);
}

void shard_actor::trim(shard::log_index up_to) {
  if (!ended() && replica_)
    replica_->trim(up_to);
}

void shard_actor::flush() {
  if (replica_)
    replica_->flush();
}

void shard_actor::sweep_soon() {
  if (!ended() && replica_)
    replica_->sweep_soon();
}

std::optional<shard::log_index> shard_actor::flush_applied() {
  if (ended() || !replica_)
    return std::nullopt;
  return replica_->flush_applied();
}

void shard_actor::read_index(const shard::replicated_log::read_done& reply) {
  if (ended())
    reply(std::nullopt);
  else
    access_.log().read_index(reply);
}

} // namespace troupe::actors
