#include "actors/shards/flusher.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/state/row_codec.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// A row that was just used survives some releases, so one that frees nothing
/// does not show that all rows are needed.
constexpr unsigned releases_per_row = 3;
/// A job or a deletion touches many rows with few bytes of log. They are
/// encoded, and later freed, in one go, which takes about 10 ms for so many.
constexpr std::size_t new_device_rows_max = 32'768;

} // namespace

void flusher::state_loaded() noexcept {
  flushed_ = stored_ = replica_.applied();
  unflushed_bytes_ = old_device_rows_ = 0;
}

void flusher::start() {
  flushed_at_ = reactor_.now();
  const auto interval = replica_.storage()->options().flush_interval;
  release_at_ = flushed_at_ + interval;
  first_turn_ =
    flushed_at_ - interval / reactor_.dials().shards * replica_.number();
}

void flusher::flush_if_due() {
  auto* const disk = replica_.storage();
  if (disk == nullptr || !has_changes())
    return;
  if (replica_.applied() == flushed_ && stored_ != flushed_)
    return; // `note_stored` could not tell which rows of that entry are there
  const auto& options = disk->options();
  const auto logged = unflushed_bytes_;
  const bool is_time = reactor_.now() - flushed_at_ >= options.flush_interval;
  const bool is_crowded =
    device_rows() >= old_device_rows_ + new_device_rows_max;
  const bool is_early = logged < options.flush_bytes && !is_time && !is_crowded;
  if (is_early
      && !disk->early().is_due(replica_.number(), logged,
                               replica_.state().stored_bytes()))
    return;
  // The log keeps what the state database has no time for.
  if (disk->state().counters().queued >= 64)
    return;
  flush();
  if (is_crowded)
    old_device_rows_ = device_rows();
  // The shards take turns. If all flushed and released their rows at the same
  // time, their clients would wait for the sum of that work.
  if (is_time && options.flush_interval.count() != 0)
    flushed_at_ -= (flushed_at_ - first_turn_) % options.flush_interval;
  if (is_crowded || (is_early && disk->early().add_unsynced(logged)))
    disk->state().sync_soon();
}

void flusher::flush() {
  auto* const disk = replica_.storage();
  if (disk == nullptr || !has_changes())
    return;
  const auto applied = replica_.applied();
  shard::row_collector rows{replica_.number(), disk->times()};
  rows.reserve(replica_.state().change_count() + 1);
  replica_.state().take_changes(applied, rows);
  auto changed = rows.take();
  disk->early().flushed(replica_.number(), changed.size());
  disk->state().write(replica_.number(), applied, std::move(changed));
  if (applied == flushed_ && applied != 0)
    stored_ = std::min(stored_, applied - 1); // until it is told once more
  flushed_ = applied;
  unflushed_bytes_ = 0;
  flushed_at_ = reactor_.now();
}

void flusher::note_stored(shard::log_index index) noexcept {
  stored_ = std::max(stored_, index);
  release_at_ = {};
  releases_due_ = releases_per_row;
}

bool flusher::release_rows_if_due() {
  const auto* disk = replica_.storage();
  if (disk == nullptr || reactor_.now() < release_at_)
    return false;
  const auto before = device_rows();
  replica_.state().stored(stored_, replica_.time());
  old_device_rows_ -= std::min(old_device_rows_, before - device_rows());
  const auto resident = replica_.state().resident_count();
  if (std::exchange(resident_, resident) != resident)
    releases_due_ = releases_per_row;
  else if (releases_due_ != 0)
    --releases_due_;
  release_at_ = reactor_.now() + disk->options().flush_interval;
  return true;
}

shard::time_point flusher::next_due() const {
  auto due = shard::never;
  const auto* disk = replica_.storage();
  if (disk == nullptr)
    return due;
  if (has_changes())
    due = std::max(flushed_at_ + disk->options().flush_interval,
                   reactor_.now() + std::chrono::milliseconds{100});
  if (releases_due_ != 0 || replica_.state().resident_count() != resident_)
    due = std::min(due, release_at_);
  return due;
}

} // namespace troupe::actors
