#pragma once
// The timers of a shard: the next ones in memory, the others on its disk.

#include "shard/state/rows.hpp"

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::shard {

/// A timer on the disk; only `$delayed` messages have one.
using timer_row = std::pair<timer_key, message_ptr>;

/// The key of the `$delayed` message that its shard gave this number.
timer_key delayed_key(time_point due, std::uint64_t number);

/// A choice of `timer_kind`s.
class timer_kinds {
public:
  enum choice : std::uint8_t {
    all,
    /// The ends of sessions and retained messages. They may be late, because
    /// nobody resumes or reads what has expired.
    expiries,
    punctual, ///< the others
  };
  constexpr timer_kinds(choice which = all) noexcept : which_(which) {}
  constexpr bool has(timer_kind kind) const noexcept {
    const bool is_expiry =
      kind == timer_kind::session || kind == timer_kind::retained;
    return which_ == all || is_expiry == (which_ == expiries);
  }
  friend bool operator==(timer_kinds, timer_kinds) = default;

private:
  choice which_;
};

/// All timers of some kinds up to some key, and those behind it that changed
/// and are not on the disk for sure. Not thread-safe.
class timer_window {
public:
  /// So many are due at once, at most.
  static constexpr std::size_t batch = 512;

  explicit timer_window(bool has_disk, timer_kinds kinds = {});

  timer_kinds kinds() const noexcept { return kinds_; }
  void add(timer_key key, message_ptr message = {});
  void remove(const timer_key& key);

  /// Whether `contains` is right about this key without a read from the disk.
  bool knows(const timer_key& key) const {
    return in_window(key) || rows_.contains(key) || gone_.contains(key);
  }
  bool contains(const timer_key& key) const { return rows_.contains(key); }
  /// Takes what the disk has under the key of one `$delayed` message.
  /// @param message  null: the disk has no such row.
  void supply_delayed(const timer_key& key, message_ptr message);
  /// The first `most` `$delayed` messages in memory from `first` on.
  std::vector<timer_row> delayed_from(const timer_key& first,
                                      std::size_t most) const;
  /// The removed `$delayed` messages that the disk may still have, ascending.
  std::vector<timer_key> removed_delayed() const;

  /// Where to read on, at least `batch` timers, before `take_due` may be called
  /// for `now`; nullopt: they are here.
  std::optional<timer_key> wanted(time_point now) const;
  /// The timers on the disk behind `after`; all of them, unless `more`.
  void supply(const timer_key& after, std::vector<timer_row>&& rows, bool more);
  /// Calls `f(const timer_key&, const message_ptr&)` for the timers that
  /// `take_due` would give next, `left` at most.
  template <class F>
  void for_each_due(time_point now, F&& f, std::size_t left = batch) const {
    for (const auto& [key, at] : rows_) {
      if (key.due > now || !in_window(key) || left-- == 0)
        return;
      f(key, at.message);
    }
  }
  /// The timer that `take_due` would give; null if there is none.
  const timer_key* first_due(time_point now) const;
  /// Removes the first timer, if it is due, and gives it.
  std::optional<timer_row> take_due(time_point now);
  /// When to look again; nullopt: there is nothing.
  std::optional<time_point> next_due() const;

  /// Calls `f(const timer_key&, const message_ptr*)` for timers that changed
  /// since the last call, first those that are gone, with null.
  template <class F>
  void take_changes(std::uint64_t index, F&& f) {
    for (auto& [key, at] : gone_)
      if (std::exchange(at.dirty, false)) {
        at.written = index;
        f(key, nullptr);
      }
    for (const auto& key : std::exchange(dirty_, {}))
      if (const auto at = rows_.find(key);
          at != rows_.end() && std::exchange(at->second.dirty, false)) {
        at->second.written = index;
        at->second.on_disk = true;
        f(key, &at->second.message);
      }
  }
  std::size_t change_count() const noexcept {
    return dirty_.size() + gone_.size();
  }
  /// The disk has the changes taken up to `index`.
  void stored(std::uint64_t index);

private:
  struct slot {
    message_ptr message;
    bool on_disk = false;
    bool dirty = false;
    std::uint64_t written = 0;
  };
  struct removal {
    bool dirty = true;
    std::uint64_t written = 0;
  };
  bool in_window(const timer_key& key) const {
    return !horizon_ || key <= *horizon_;
  }

  bool has_disk_;
  timer_kinds kinds_;
  std::map<timer_key, slot> rows_;
  std::map<timer_key, removal> gone_; ///< that may be on the disk yet
  std::vector<timer_key> dirty_;
  std::optional<timer_key> horizon_; ///< nullopt: all timers are here
};

} // namespace troupe::shard
