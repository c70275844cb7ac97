#include "actors/shards/replica_driver.hpp"

#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/shares.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

using time_scope = shard::time_command::scope;

/// The last entry of a log stays there, and a start reads it. One of this size
/// is not to be the last.
constexpr std::size_t large_entry = std::size_t{1} << 20;
/// When a log that leads does not take an entry.
constexpr std::chrono::milliseconds again_after{10};
constexpr std::size_t late_flush_factor = 32;
constexpr std::chrono::milliseconds gate_review_interval{200};

/// A flush writes each unfinished message a second time. A cluster's log keeps
/// its entries for longer anyway, and large messages are replayed quickly.
bool is_flushed_late(const shard::log_entry& entry, std::size_t bytes) {
  constexpr std::size_t large_command = 16'384;
  return entry.from != shard::node_life::alone
         && bytes >= large_command * entry.commands.size();
}

} // namespace

// ---- start -----------------------------------------------------------------

replica_driver::replica_driver(shard_actor& owner, shard_access& access,
                               shard_quota& quota, proposer& proposals,
                               shard_path& path)
  : owner_(owner),
    quota_(quota),
    proposer_(proposals),
    replica_(access),
    output_(path.make_output(replica_, applier_, queries_)),
    installer_(owner, replica_, flusher_, effects_),
    splitter_(owner, replica_, flusher_) {
  replica_.set_state(replica_.make_state(effects_));
}

void replica_driver::load(bool replays_log) {
  led_ = false;
  replica_.load();
  flusher_.state_loaded();
  if (replays_log)
    replica_.replay_log();
}

void replica_driver::load_inherited(std::function<void()> loaded) {
  led_ = false;
  installer_.load(std::move(loaded));
}

void replica_driver::start() {
  replica_.end_replay();
  forwarder_.forward_again();
  flusher_.start();
  sweeper_.start();
  indexer_.review();
}

bool replica_driver::prepare_proposal(bool begins) {
  divides();
  // In a cluster every node proposes, and the log finds the leader. Only a
  // leader and a node that starts wait for their own replica.
  const bool may_propose = !replica_.clustered() || replica_.log().leads()
                             ? leads() && (!begins || is_caught_up())
                             : !begins || is_stalled() || is_caught_up();
  if (may_propose && leads() && !std::exchange(led_, true)) {
    if (!begins)
      forwarder_.forward_again();
    proposer_.begin_term();
    expiry_.proposed(replica_.here().now());
  }
  if (may_propose && proposer_.has_commands())
    pass_overdue_time();
  return may_propose;
}

bool replica_driver::is_stalled() const noexcept {
  return replica_.storage() != nullptr && replica_.storage()->is_stalled();
}

/// The timer waits for a moment without a pending entry, which a busy shard
/// never has.
void replica_driver::pass_overdue_time() {
  constexpr std::chrono::milliseconds overdue{100};
  const auto now = replica_.here().now();
  if (now < next_time_check_ || !leads())
    return;
  next_time_check_ = now + overdue;
  if (next_timer() <= now - overdue)
    pass_time(time_scope::punctual);
}

shard::time_point replica_driver::next_timer() {
  const auto& state = replica_.state();
  const auto due = state.next_due(shard::timer_kinds::punctual);
  return due ? replica_.clock().node_time(*due) : shard::never;
}

void replica_driver::pass_time(time_scope wanted) {
  proposer_.add(replica_.state().pass_time(wanted));
  if (wanted == time_scope::with_expiries)
    expiry_.proposed(replica_.here().now());
}

// A start, a graceful shutdown and a split wait until the shards are idle.
shard::time_point replica_driver::next_expiry() {
  const auto& state = replica_.state();
  const auto due = state.next_due(shard::timer_kinds::expiries);
  const auto& node = replica_.here().shared();
  if (!due || !led_ || !replica_.log().leads() || is_installing()
      || node.stopping.load())
    return shard::never;
  auto earliest = expiry_.earliest();
  if (!node.has_started.load() || node.layout.is_splitting())
    earliest =
      std::max(earliest, replica_.here().now() + expiry_pacer::rest_max);
  return std::max(replica_.clock().node_time(*due), earliest);
}

void replica_driver::follow_expiry(const shard::log_entry& entry) {
  const auto& state = replica_.state();
  const auto is_step = [](const shard::command& x) {
    const auto* time = std::get_if<shard::time_command>(&x);
    return time != nullptr && time->of != time_scope::punctual;
  };
  if (expiry_.awaits_entry() && std::ranges::any_of(entry.commands, is_step))
    expiry_.applied(state.forwarded());
  if (const auto* ends = expiry_.awaited();
      ends != nullptr && state.has_forwarded(*ends))
    expiry_.finished(replica_.here().exact_now(),
                     state.session_count() + state.retained_count());
}

// ---- applying --------------------------------------------------------------

void replica_driver::committed(shard::log_index index,
                               const shard::entry_ptr& entry) {
  if (installer_.is_active()) // the snapshot has it, or it is reported again
    return;
  const auto size = replica_.log().take_size();
  const auto factor =
    shard::link_share(late_flush_factor, replica_.here().dials().shards);
  flusher_.add_logged(size / (is_flushed_late(*entry, size) ? factor : 1));
  if (size >= large_entry && proposer_.entries_in_flight() <= 1
      && !(replica_.clustered() && proposer_.has_commands())
      && (entry->from == replica_.life() || replica_.acts()))
    pass_time(time_scope::punctual);
  count(replica_.here().numbers().shard_entries);
  applier_.add_committed(index, entry);
  apply_next();
}

void replica_driver::apply_next() {
  apply_ready();
  output_->send();
}

void replica_driver::apply_ready() {
  while (!installer_.is_active() && !divides()) {
    const auto entry = applier_.take_ready();
    if (entry == nullptr)
      return;
    applier_.begin(entry);
    output_->begin_entry(*entry);
    if (entry->commands.empty()) // it begins a term, perhaps of this node
      led_ = false;
    apply_some(false);
  }
}

void replica_driver::apply_some(bool whole) {
  if (const auto entry = applier_.run(whole)) {
    finish_entry(*entry);
    return;
  }
  // This replica may have been closed by then.
  replica_.here().go_on_later(
    [actor = &owner_, alive = caf::strong_actor_ptr{owner_.ctrl()}] {
      if (!actor->ended() && actor->replica() != nullptr)
        actor->replica()->resume_applying();
    });
}

void replica_driver::resume_applying() {
  if (applier_.current() != nullptr) // `flush` may have finished it
    apply_some(false);
  apply_next();
}

void replica_driver::finish_entry(const shard::log_entry& entry) {
  has_made_cut_ = has_made_cut_ || replica_.state().awaits_division();
  forwarder_.send_confirmations();
  output_->end_entry(entry);
  quota_.count_kept(applier_.is_own());
  if (applier_.is_own() && !replica_.clustered())
    proposer_.return_credit();
  owner_.update_gauges();
  if (const auto round = replica_.state().take_checksum_request();
      round && replica_.storage() != nullptr) {
    flusher_.flush();
    replica_.storage()->checksums().begin(replica_.number(), *round,
                                          replica_.applied());
  }
  follow_expiry(entry);
  flush_if_due();
  release_rows_if_due();
  arm();
  owner_.propose();
}

// ---- the split -------------------------------------------------------------

// It begins later, because the caller may be about to replace or close the
// replica.
bool replica_driver::divides() {
  if (!replica_.state().awaits_division()) [[likely]]
    return false;
  if (!is_installing())
    replica_.here().post(
      [actor = &owner_, alive = caf::strong_actor_ptr{owner_.ctrl()}] {
        if (!actor->ended() && actor->replica() != nullptr)
          actor->replica()->divide();
      });
  return true;
}

void replica_driver::divide() {
  if (is_installing() || !replica_.state().awaits_division())
    return;
  splitter_.begin([this] {
    quota_.count_kept(false);
    owner_.update_gauges();
    owner_.review_division();
    indexer_.review();
    apply_next();
    owner_.propose();
    arm();
  });
}

// ---- the disk --------------------------------------------------------------

void replica_driver::answered(shard::disk_finds&& found) {
  replica_.read_finished();
  if (owner_.ended())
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
    if (output_->claim_rows_arrived())
      owner_.propose();
  } else {
    owner_.propose();
    output_->send(); // the answer may have completed a page
    flush_if_due();
    arm();
  }
}

void replica_driver::flush_if_due() {
  if (applier_.current() == nullptr && !is_installing())
    flusher_.flush_if_due();
}

void replica_driver::flush() {
  while (applier_.current() != nullptr) // no half of an entry is written
    apply_some(true);
  if (!is_installing())
    flusher_.flush();
}

std::optional<shard::log_index> replica_driver::flush_applied() {
  if (is_installing())
    return std::nullopt;
  if (replica_.applied() != flusher_.flushed())
    flush();
  return flusher_.flushed();
}

void replica_driver::stored(shard::log_index index) {
  if (installer_.is_active()) {
    flusher_.set_stored(index);
    installer_.advance();
    return;
  }
  flusher_.note_stored(index);
  if (owner_.ended())
    return;
  release_rows_if_due();
  indexer_.review();
}

void replica_driver::release_rows_if_due() {
  // A single node has read the rows of its pending entry in advance.
  if ((replica_.clustered() || proposer_.pending() == nullptr)
      && applier_.needs_no_rows() && !is_held_up()
      && flusher_.release_rows_if_due()) {
    owner_.update_gauges();
    arm(); // A row leaves memory only after several releases.
  }
}

void replica_driver::trim(shard::log_index up_to) {
  if (trims_)
    trims_(up_to);
}

void replica_driver::sweep_soon() {
  if (replica_.is_replaying())
    return;
  sweeper_.make_due();
  arm();
}

// ---- clusters --------------------------------------------------------------

void replica_driver::replace(shard::log_index index,
                             std::shared_ptr<std::vector<storage::row>> rows,
                             std::function<void()> taken) {
  output_->close_streams();
  applier_.skip_committed();
  flush();
  installer_.begin(index, std::move(rows), [this, tell = std::move(taken)] {
    led_ = false;
    applier_.forget_rows();
    forwarder_.drop_confirmations();
    quota_.count_kept(false);
    owner_.update_gauges();
    tell();
    output_->state_replaced();
    indexer_.review();
    apply_next();
    arm();
  });
}

void replica_driver::serve_without(
  const std::function<bool(shard::node_life)>& is_silent,
  const std::set<std::uint32_t>& refusing) {
  if (!leads())
    return;
  failures_.serve_without(is_silent, refusing);
  owner_.propose();
}

void replica_driver::settle_ended_lives() {
  failures_.note_settled();
  if (!leads())
    return;
  failures_.free_settled_messages();
  owner_.propose();
}

void replica_driver::retry_outbox() {
  if (leads())
    forwarder_.retry_stalled();
}

void replica_driver::mark_slow_nodes(
  const std::vector<std::uint32_t>& numbers) {
  if (!owner_.ended() && !installer_.is_active() && replica_.acts()
      && failures_.mark_slow_nodes(numbers))
    owner_.propose();
}

// ---- timers ----------------------------------------------------------------

void replica_driver::arm() {
  auto due = next_expiry();
  // Otherwise `finish_entry` arms the timer again.
  if (proposer_.pending() == nullptr && leads())
    due = std::min(due, proposer_.has_commands()
                          ? replica_.here().now() + again_after
                          : next_timer());
  if (replica_.state().gates().are_closed() && leads())
    due = std::min(due, next_gate_review_);
  due = std::min({due, flusher_.next_due(), sweeper_.next_due()});
  if (due != shard::never)
    replica_.here().wheel().arm(*this, due);
}

void replica_driver::on_timer() {
  if (owner_.ended() || installer_.is_active())
    return;
  const auto now = replica_.here().now();
  if (auto& gates = replica_.state().gates();
      gates.are_closed() && now >= next_gate_review_ && leads()) {
    next_gate_review_ = now + gate_review_interval;
    gates.review(replica_.time());
    owner_.propose();
  }
  if (next_expiry() <= now) {
    pass_time(time_scope::with_expiries);
    owner_.propose();
  }
  if (proposer_.pending() == nullptr && leads()) {
    if (next_timer() <= now)
      pass_time(time_scope::punctual);
    if (proposer_.has_commands())
      owner_.propose();
  }
  flush_if_due();
  release_rows_if_due();
  if (now >= sweeper_.next_due())
    sweeper_.sweep();
  arm();
}

} // namespace troupe::actors
