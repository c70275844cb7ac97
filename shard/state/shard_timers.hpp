#pragma once
// A shard's timers in two windows, so that punctual ones pass the expiries.

#include "shard/state/timer_window.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace troupe::shard {

/// Both windows are read from the same rows. Not thread-safe.
struct shard_timers {
  explicit shard_timers(bool has_disk)
    : punctual(has_disk, timer_kinds::punctual),
      expiries(has_disk, timer_kinds::expiries) {}

  timer_window punctual;
  timer_window expiries;

  void add(timer_key key, message_ptr message = {}) {
    auto& window = window_of(key.kind);
    window.add(std::move(key), std::move(message));
  }
  void remove(const timer_key& key) { window_of(key.kind).remove(key); }
  /// Like `timer_window::take_due`, for the earlier of the two first timers.
  std::optional<timer_row> take_due(time_point now) {
    const auto* first = punctual.first_due(now);
    const auto* expiry = expiries.first_due(now);
    const bool is_expiry =
      first == nullptr || (expiry != nullptr && *expiry < *first);
    return (is_expiry ? expiries : punctual).take_due(now);
  }

  template <class F>
  void take_changes(std::uint64_t index, const F& f) {
    punctual.take_changes(index, f);
    expiries.take_changes(index, f);
  }
  std::size_t change_count() const noexcept {
    return punctual.change_count() + expiries.change_count();
  }
  void stored(std::uint64_t index) {
    punctual.stored(index);
    expiries.stored(index);
  }

private:
  timer_window& window_of(timer_kind kind) noexcept {
    return expiries.kinds().has(kind) ? expiries : punctual;
  }
};

} // namespace troupe::shard
