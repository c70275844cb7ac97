// How a shard's actor starts from the disk, and what it writes there besides
// its log.

#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/log_codec.hpp"
#include "shard/sink_names.hpp"
#include "shard/state/row_codec.hpp"

namespace troupe::actors {

namespace {

/// How often it is looked who has too much while the disk is getting full.
constexpr std::chrono::milliseconds scarce_sweep{1'000};

} // namespace

// ---- start -----------------------------------------------------------------

void shard_actor::recover(node_storage& from) {
  storage_ = &from;
  replaying_ = true;
  led_ = false;
  const shard::stored_rows rows{from.state()};
  shard::load_shard(rows, shard_, from.times(), *state_);
  applied_ = flushed_ = stored_ = state_->applied_index();
  note_wills_in_outbox();
  auto on_committed = [this](shard::log_index index,
                             const shard::entry_ptr& entry) {
    committed(index, entry);
  };
  if (const auto& make_log = here().shared().options.world.make_log) {
    // What is behind `applied_` may give way: the log reports what does not.
    log_ = make_log({shard_, from.log(), from.times(), applied_,
                     std::move(on_committed),
                     [this](const shard::entry_ptr& entry) { lost(entry); },
                     here(), [this] { return shard_time(); }});
  } else {
    replay_log(from, rows);
    log_ = std::make_unique<shard::local_log>(
      shard_, from.log(), from.times(), applied_, std::move(on_committed));
  }
  if (shard_ == shard::shared_records::shard)
    here().shared().records.replace(state_->records());
  count_kept(false);
  update_gauges();
}

void shard_actor::replay_log(node_storage& from,
                             const shard::stored_rows& rows) {
  if (rows.get(shard::row_family::applied, shard::start_key(shard_)))
    throw storage::storage_error(
      from.options().directory.string()
      + " holds the data of a cluster member, which a single node cannot use: "
        "set cluster.enable = true");
  const auto first = from.log().first_index(shard_);
  const auto last = from.log().last_index(shard_);
  if (last == 0 ? applied_ != 0 : first > applied_ + 1 || last < applied_)
    throw storage::storage_error(
      "shard " + std::to_string(shard_) + ": its state is at entry "
      + std::to_string(applied_) + ", but its log has entries "
      + std::to_string(first) + " to " + std::to_string(last) + " in "
      + from.options().directory.string()
      + "; log.db and state.db come from different nodes or times: restore "
        "both from one backup");
  from.log().read(shard_, applied_ + 1,
                  [&](std::uint64_t index, std::span<const std::uint8_t> in) {
                    auto entry = shard::decode_entry(in, from.times());
                    for (auto& x : entry.commands) {
                      while (true) {
                        shard::row_wants wants;
                        state_->want(x, entry.at, wants);
                        if (wants.empty())
                          break;
                        state_->answer(shard::find(rows, shard_, from.times(),
                                                   std::move(wants)),
                                       entry.at);
                      }
                      state_->apply(x, entry.at);
                    }
                    applied_ = index;
                    return true;
                  });
}

void shard_actor::begin() {
  to_begin_ = true;
  propose();
}

void shard_actor::begin_now() {
  to_begin_ = replaying_ = false;
  forward_again();
  const auto life = here().shared().options.life;
  if (here().shared().clustered())
    gathered_.emplace(gathered_.begin(), shard::node_ended_command{life, {}});
  else
    gathered_.emplace(gathered_.begin(), shard::restart_command{});
  flush_at_ = here().now();
  give_back_at_ = flush_at_ + storage_->options().flush_interval;
  sweep_at_ = flush_at_ + storage_->options().sweep_interval;
}

void shard_actor::forward_again() {
  state_->for_each_forward(
    [&](std::uint16_t to, const shard::forward_command& x) {
      forward(to, shard::forward_command{x});
    });
}

void shard_actor::appended(shard::log_index index) {
  if (!ended())
    log_->appended(index);
}

// ---- cleaning --------------------------------------------------------------

void shard_actor::sweep_soon() {
  if (ended() || replaying_)
    return;
  sweep_at_ = here().now();
  arm();
}

void shard_actor::sweep() {
  sweep_began_ = here().now();
  const bool scarce = storage_->space() != storage::space_level::enough;
  const auto interval = storage_->options().sweep_interval;
  sweep_at_ =
    sweep_began_ + (scarce ? std::min(interval, scarce_sweep) : interval);
  // The first shard also has freed memory given back.
  if (state_->has_backlog() || shard_ == 0)
    state_->sweep(shard_time(), scarce);
  else if (scarce)
    update_shares({}); // what was kept here has been read since
}

void shard_actor::update_shares(shard_backlog&& kept) {
  const auto free = storage_->free_bytes();
  const auto full = storage_->options().full_space;
  const auto fresh = storage_->shares().update(shard_, std::move(kept),
                                               free > full ? free - full : 0);
  for (const auto& x : fresh) {
    const auto text =
      "the disk is getting full, and " + std::to_string(x.bytes >> 20U)
      + " MB on it are "
      + (x.client_id.empty() ? "for the durable subscribers of one filter"
                             : "for this client")
      + ": more than durable."
      + (x.user.empty() ? "client_share"
                        : "user_share, together with the user's other clients")
      + ". Messages for filter " + std::to_string(x.filter) + " of shard "
      + std::to_string(x.shard)
      + " (troupe ctl backlog) are refused until they are read";
    here().log({.level = log_level::warning,
                .cause = "storage.share",
                .text = text,
                .client = shard::shown_holder(x.client_id),
                .user = x.user});
  }
}

// ---- rows ------------------------------------------------------------------

void shard_actor::flush_if_due() {
  if (storage_ == nullptr || applying_ != nullptr || replaced_
      || (applied_ == flushed_ && state_->change_count() == 0))
    return;
  if (applied_ == flushed_ && stored_ != flushed_)
    return; // `stored` could not tell which rows of that entry are there
  const auto& how = storage_->options();
  const auto logged = unflushed_bytes_;
  const bool is_early =
    logged < how.flush_bytes && here().now() - flush_at_ < how.flush_interval;
  if (is_early
      && !storage_->early().is_due(shard_, logged, state_->stored_bytes()))
    return;
  // The log keeps what the state database has no time for.
  if (storage_->state().counters().queued >= 64)
    return;
  flush();
  if (is_early && storage_->early().add_unsynced(logged))
    storage_->state().sync_soon();
}

void shard_actor::flush() {
  while (applying_ != nullptr) // no half of an entry is written
    apply_some(true);
  if (storage_ == nullptr || replaced_
      || (applied_ == flushed_ && state_->change_count() == 0))
    return;
  shard::row_collector rows{shard_, storage_->times()};
  rows.reserve(state_->change_count() + 1);
  state_->take_changes(applied_, rows);
  auto changed = rows.take();
  storage_->early().flushed(shard_, changed.size());
  storage_->state().write(shard_, applied_, std::move(changed));
  if (applied_ == flushed_ && applied_ != 0)
    stored_ = std::min(stored_, applied_ - 1); // until it is told once more
  flushed_ = applied_;
  unflushed_bytes_ = 0;
  flush_at_ = here().now();
}

void shard_actor::trim(shard::log_index up_to) {
  if (!ended() && trims_)
    trims_(up_to);
}

void shard_actor::stored(shard::log_index index) {
  if (replaced_) {
    stored_ = index;
    go_on_replacing();
    return;
  }
  stored_ = std::max(stored_, index);
  give_back_at_ = {};
  if (!ended())
    give_memory_back();
}

/// Not while an entry waits: it needs the rows that were read for it.
void shard_actor::give_memory_back() {
  if (storage_ == nullptr || here().now() < give_back_at_ || next_ != nullptr
      || replaced_ || applying_ != nullptr || !committed_.empty())
    return;
  state_->stored(stored_, shard_time());
  resident_ = state_->resident_count();
  update_gauges();
  give_back_at_ = here().now() + storage_->options().flush_interval;
}

} // namespace troupe::actors
