#include "actors/shards/shard_actor.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/log/memory_log.hpp"

#include <caf/all.hpp>

#include <algorithm>

namespace troupe::actors {

namespace {

/// The last entry of a log stays there, and a start reads it. One of this size
/// is not to be the last.
constexpr std::size_t large_entry = std::size_t{1} << 20;
/// When a log that leads does not take an entry.
constexpr std::chrono::milliseconds again_after{10};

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
void call_after(pinned_actor& actor, std::chrono::milliseconds delay,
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
    replica_(on, shard) {
  replica_.set_state(replica_.make_state(effects_));
  replica_.set_log(std::make_unique<shard::memory_log>(
    on.dials().log_commit_delay,
    [this](std::chrono::milliseconds delay, std::function<void()> f) {
      call_after(*this, delay, std::move(f));
    },
    [this](shard::log_index index, const shard::entry_ptr& entry) {
      committed(index, entry);
    }));
}

void shard_actor::recover(node_storage& from) {
  led_ = false;
  replica_.load(from);
  flusher_.state_loaded();
  auto on_committed = [this](shard::log_index index,
                             const shard::entry_ptr& entry) {
    committed(index, entry);
  };
  if (const auto& make_log = here().shared().options.world.make_log) {
    // Entries after the applied one may be overwritten, so the log reports
    // those that are committed.
    replica_.set_log(
      make_log({number(), from.log(), from.times(), replica_.applied(),
                std::move(on_committed),
                [this](const shard::entry_ptr& entry) { lost(entry); }, here(),
                [this] { return replica_.time(); }}));
  } else {
    replica_.replay_log();
    replica_.set_log(std::make_unique<shard::local_log>(
      number(), from.log(), from.times(), replica_.applied(),
      std::move(on_committed)));
  }
  if (replica_.clustered())
    feed_.state_loaded();
  else if (number() == shard::shared_records::shard)
    here().shared().records.replace(state().records().all());
  quota_.count_kept(false);
  update_gauges();
}

void shard_actor::begin() {
  to_begin_ = true;
  propose();
}

void shard_actor::begin_now() {
  to_begin_ = false;
  replica_.end_replay();
  forwarder_.forward_again();
  if (replica_.clustered())
    proposer_.add_first(shard::node_ended_command{replica_.life(), {}});
  else
    proposer_.add_first(shard::restart_command{});
  flusher_.start();
  sweeper_.start();
}

// ---- proposing -------------------------------------------------------------

void shard_actor::handle(const command_batch_ptr& in) {
  here().may_fail("shard");
  proposer_.receive(*in,
                    [this](shard::command& x) { return claims_.intercept(x); });
  claims_.read_rows();
  if (in->routes.empty() && in->barriers.empty()) {
    propose();
    return;
  }
  consumer_.receive(*in);
  feed_.run(); // it proposes too
}

void shard_actor::propose() {
  if (proposer_.pending() != nullptr)
    return;
  const bool clustered = replica_.clustered();
  if (clustered)
    here().pacer().finished(number());
  // In a cluster every node proposes, and the log finds the leader. Only a
  // leader and a node that starts wait for their own replica.
  const bool may_propose =
    clustered
      ? !pause_.armed() && (is_caught_up() || !(is_led_here() || to_begin_))
      : leads();
  if (!may_propose || (replica_.is_replaying() && !to_begin_))
    return;
  if (leads() && !std::exchange(led_, true)) {
    if (!to_begin_)
      forwarder_.forward_again();
    proposer_.begin_term();
  }
  if (to_begin_)
    begin_now();
  if (!clustered) {
    if (proposer_.propose(false))
      apply_next();
  } else if (consumer_.propose()) {
    feed_.run();
  }
}

void shard_actor::propose_held_commands() {
  if (!ended())
    propose();
}

void shard_actor::appended(shard::log_index index) {
  if (!ended())
    replica_.log().appended(index);
}

void shard_actor::lost(const shard::entry_ptr& entry) {
  if (entry != proposer_.pending())
    return;
  proposer_.take_back();
  arm();
}

// ---- applying --------------------------------------------------------------

void shard_actor::committed(shard::log_index index,
                            const shard::entry_ptr& entry) {
  if (installer_.is_active()) // the snapshot has it, or it is reported again
    return;
  const auto size = replica_.log().take_size();
  flusher_.add_logged(size);
  if (size >= large_entry && entry->from == replica_.life())
    proposer_.add(shard::time_command{});
  count(here().numbers().shard_entries);
  applier_.add_committed(index, entry);
  apply_next();
}

void shard_actor::apply_next() {
  apply_ready();
  if (replica_.clustered())
    feed_.run();
}

void shard_actor::feed_advanced() {
  if (consumer_.take_settled()) // the timer did not run for the pending entry
    arm();
  apply_ready();
  propose();
}

void shard_actor::apply_ready() {
  while (!installer_.is_active()) {
    const auto entry = applier_.take_ready();
    if (entry == nullptr)
      return;
    applier_.begin(entry);
    if (replica_.clustered() && !applier_.is_reads())
      source_.begin_entry(*entry);
    if (entry->commands.empty()) // it begins a term, perhaps of this node
      led_ = false;
    apply_some(false);
  }
}

void shard_actor::apply_some(bool whole) {
  if (const auto entry = applier_.run(whole)) {
    finish_entry(*entry);
    return;
  }
  here().go_on_later([this, alive = caf::strong_actor_ptr{ctrl()}] {
    if (ended())
      return;
    if (applier_.current() != nullptr) // `flush` may have finished it
      apply_some(false);
    apply_next();
  });
}

void shard_actor::finish_entry(const shard::log_entry& entry) {
  if (replica_.clustered() && !applier_.is_reads()) {
    source_.end_entry(entry);
    consumer_.replica_reached(replica_.applied());
  }
  quota_.count_kept(applier_.is_own());
  forwarder_.send_confirmations();
  failures_.report_lost_owners(entry, applier_.is_own());
  if (applier_.is_own() && !replica_.clustered())
    proposer_.return_credit();
  update_gauges();
  if (const auto round = replica_.state().take_checksum_request();
      round && replica_.storage() != nullptr) {
    flusher_.flush();
    disk().checksums().begin(number(), *round, replica_.applied());
  }
  flush_if_due();
  release_rows_if_due();
  arm();
  propose();
}

// ---- the disk --------------------------------------------------------------

void shard_actor::answered(shard::disk_finds&& found) {
  replica_.read_finished();
  if (ended())
    return;
  if (installer_.is_active()) { // the rows may be those of the old state
    installer_.advance();
    return;
  }
  const auto* rows = std::get_if<shard::row_finds>(&found);
  const auto token = rows == nullptr ? row_token::state_machine : rows->token;
  const auto kept_bytes = sweeper_.note_answer(found);
  replica_.state().answer(std::move(found), replica_.time());
  if (kept_bytes)
    sweeper_.finish(*kept_bytes);
  if (token == row_token::entry) {
    applier_.rows_arrived();
    apply_next();
  } else if (token == row_token::claims) {
    claims_.rows_arrived();
    propose();
  } else {
    propose();
    if (replica_.clustered()) // it may have completed a page
      feed_.run();
    flush_if_due();
    arm();
  }
}

void shard_actor::flush_if_due() {
  if (applier_.current() == nullptr && !installer_.is_active())
    flusher_.flush_if_due();
}

void shard_actor::flush() {
  while (applier_.current() != nullptr) // no half of an entry is written
    apply_some(true);
  if (!installer_.is_active())
    flusher_.flush();
}

void shard_actor::stored(shard::log_index index) {
  if (installer_.is_active()) {
    flusher_.set_stored(index);
    installer_.advance();
    return;
  }
  flusher_.note_stored(index);
  if (!ended())
    release_rows_if_due();
}

void shard_actor::release_rows_if_due() {
  // A single node has read the rows of its pending entry in advance.
  if ((replica_.clustered() || proposer_.pending() == nullptr) && is_caught_up()
      && flusher_.release_rows_if_due())
    update_gauges();
}

void shard_actor::trim(shard::log_index up_to) {
  if (!ended() && trims_)
    trims_(up_to);
}

void shard_actor::sweep_soon() {
  if (ended() || replica_.is_replaying())
    return;
  sweeper_.make_due();
  arm();
}

// ---- clusters --------------------------------------------------------------

void shard_actor::replace(shard::log_index index,
                          std::shared_ptr<std::vector<storage::row>> rows,
                          std::function<void()> taken) {
  source_.close_streams();
  applier_.skip_committed();
  flush();
  installer_.begin(index, std::move(rows), [this, tell = std::move(taken)] {
    led_ = false;
    applier_.forget_rows();
    forwarder_.drop_confirmations();
    failures_.forget_lost_owners();
    quota_.count_kept(false);
    update_gauges();
    tell();
    feed_.state_loaded();
    apply_next();
    arm();
  });
}

void shard_actor::when_replica_is_level(std::function<void()> then) {
  if (replica_.clustered())
    consumer_.when_replica_is_level(std::move(then));
  else
    then();
}

void shard_actor::serve_without(
  const std::function<bool(shard::node_life)>& is_silent) {
  if (!leads())
    return;
  failures_.serve_without(is_silent);
  propose();
}

void shard_actor::settle_ended_lives() {
  failures_.note_settled();
  if (!leads())
    return;
  failures_.free_settled_messages();
  propose();
}

void shard_actor::retry_outbox() {
  if (leads())
    forwarder_.retry_stalled();
}

void shard_actor::mark_slow_nodes(const std::vector<std::uint32_t>& numbers) {
  if (!ended() && !installer_.is_active() && replica_.acts()
      && failures_.mark_slow_nodes(numbers))
    propose();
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

std::optional<shard::log_index> shard_actor::flush_applied() {
  if (ended() || installer_.is_active())
    return std::nullopt;
  if (replica_.applied() != flusher_.flushed())
    flush();
  return flusher_.flushed();
}

void shard_actor::read_index(const shard::replicated_log::read_done& reply) {
  if (ended())
    reply(std::nullopt);
  else
    replica_.log().read_index(reply);
}

// ---- timers ----------------------------------------------------------------

void shard_actor::arm() {
  auto due = shard::never;
  // Otherwise `finish_entry` arms the timer again.
  if (proposer_.pending() == nullptr && leads()) {
    const auto next = replica_.state().next_due();
    due = proposer_.has_commands() ? here().now() + again_after
          : next                   ? replica_.clock().node_time(*next)
                                   : shard::never;
  }
  due = std::min({due, flusher_.next_due(), sweeper_.next_due()});
  if (due != shard::never)
    here().wheel().arm(*this, due);
}

void shard_actor::on_timer() {
  if (ended() || installer_.is_active())
    return;
  const auto now = here().now();
  if (proposer_.pending() == nullptr && leads()) {
    if (const auto due = replica_.state().next_due();
        due && replica_.clock().node_time(*due) <= now)
      proposer_.add(shard::time_command{});
    if (proposer_.has_commands())
      propose();
  }
  flush_if_due();
  release_rows_if_due();
  if (now >= sweeper_.next_due())
    sweeper_.sweep();
  arm();
}

void shard_actor::on_end() {
  net::timing_wheel::disarm(*this);
  net::timing_wheel::disarm(pause_);
}

} // namespace troupe::actors
