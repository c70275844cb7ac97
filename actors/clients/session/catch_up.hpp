#pragma once
// How far a durable session has read the messages that shards store for it.

#include "protocol/client_session.hpp"
#include "shard/records.hpp"

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace troupe::actors {

/// A session's position in one topic shard. A session that is level with the
/// shard accepts live copies. A session that is behind skips them and fetches
/// pages of stored messages until it is level again.
class shard_progress {
public:
  explicit shard_progress(std::uint16_t shard) noexcept : shard_(shard) {}

  std::uint16_t shard() const noexcept { return shard_; }
  /// Whether there are stored messages that the session has not accepted.
  bool behind() const noexcept { return behind_ || has_staged_; }
  /// Whether some of those still have to be fetched.
  bool has_unread() const noexcept { return behind_; }
  bool has_staged() const noexcept { return has_staged_; }
  /// The `backlog_merger` has the messages up to `sequence`.
  void stage(std::uint64_t sequence) noexcept {
    staged_ = std::max(staged_, sequence);
    has_staged_ = true;
  }
  /// The session has taken all of those.
  void accept_staged() noexcept {
    accept(std::exchange(staged_, 0));
    has_staged_ = false;
  }
  std::uint64_t read() const noexcept { return std::max(accepted_, staged_); }
  /// Whether this connection has got a message from the shard.
  bool has_news() const noexcept { return has_news_; }
  void fall_behind() noexcept { behind_ = true; }
  /// Skips the live copy at `sequence`, which will be fetched if it is stored.
  void fall_behind_at(std::uint64_t sequence) noexcept {
    if (!behind()) // A discarded session may still have earlier ones there.
      skip_to(sequence - 1);
    fall_behind();
  }
  /// Continues after `sequence`, where an earlier connection stopped.
  void resume_after(std::uint64_t sequence) noexcept {
    accepted_ = reported_ = sequence;
    behind_ = true;
  }
  /// The session needs no further copy of messages up to `sequence`.
  void accept(std::uint64_t sequence) noexcept {
    has_news_ = has_news_ || sequence > reported_;
    skip_to(sequence);
  }
  /// Likewise, where the shard stores nothing for the session.
  void skip_to(std::uint64_t sequence) noexcept {
    accepted_ = std::max(accepted_, sequence);
  }
  /// Takes back the acceptance of `sequence` and of all later messages.
  /// @returns false if `sequence` was not accepted.
  bool rewind(std::uint64_t sequence) noexcept;

  /// The shard may not store every accepted message up to `sequence`: one may
  /// have arrived before a SUBACK, or match only a filter that is removed.
  void mark_uncertain(std::uint64_t sequence) noexcept {
    uncertain_ = std::max(uncertain_, sequence);
  }
  void mark_all_uncertain() noexcept { uncertain_ = read(); }
  bool is_certain(std::uint64_t sequence) const noexcept {
    return sequence > uncertain_;
  }

  /// Starts a fetch if the session is behind and none is under way.
  /// @returns whether the caller must request the page after `read()`.
  bool begin_fetch() noexcept;
  /// @param level  the session has read everything that the shard stores.
  void end_fetch(bool level) noexcept;
  /// No fetch begins until `resume_fetches`. None may be under way.
  void suspend_fetches() noexcept { fetching_ = true; }
  void resume_fetches() noexcept { fetching_ = false; }
  std::uint64_t accepted() const noexcept { return accepted_; }

  /// How far the shard has to hear that the session has come. A cursor that
  /// passes no message is not worth a write.
  std::uint64_t passed() const noexcept {
    return has_news_ ? accepted_ : std::min(accepted_, reported_);
  }
  /// @returns whether `sequence` is beyond what the shard was last told.
  bool report(std::uint64_t sequence) noexcept;
  void forget_report() noexcept { reported_ = has_news_ ? 0 : reported_; }

private:
  std::uint64_t accepted_ = 0;
  std::uint64_t staged_ = 0;
  std::uint64_t reported_ = 0;
  std::uint64_t uncertain_ = 0;
  std::uint16_t shard_;
  bool behind_ = false;
  bool has_staged_ = false;
  bool fetching_ = false;
  bool has_news_ = false;
};

/// The positions of one session in all shards that store messages for it.
/// Not thread-safe.
class catch_up {
public:
  /// Null if the shard stores nothing for the session.
  shard_progress* find(std::uint16_t shard) noexcept {
    for (auto& x : shards_)
      if (x.shard() == shard)
        return &x;
    return nullptr;
  }
  /// Adds the shard if it is new, which invalidates earlier results.
  shard_progress& track(std::uint16_t shard);
  template <class F>
  void for_each(F&& f) {
    for (auto& x : shards_)
      f(x);
  }

  /// Moves on behind a live message that is not stored for this session.
  /// @returns false if the session is behind in that shard, or has no cursor.
  bool pass(protocol::shard_position position) noexcept {
    auto* const progress = find(position.shard);
    if (progress == nullptr || progress->behind())
      return false;
    progress->accept(position.sequence);
    return true;
  }

  std::size_t size() const noexcept { return shards_.size(); }
  bool is_level() const noexcept {
    return std::none_of(shards_.begin(), shards_.end(),
                        [](const auto& x) { return x.behind(); });
  }
  /// Whether the session still has to accept messages before this position.
  /// @param split  up to this sequence, they are in shard 0.
  bool is_before(protocol::shard_position position,
                 std::uint64_t split) noexcept {
    const auto lacks = [this](std::uint16_t shard, std::uint64_t sequence) {
      const auto* x = find(shard);
      return x != nullptr && x->behind() && x->accepted() + 1 < sequence;
    };
    return lacks(0, std::min(position.sequence, split))
           || (position.sequence > split
               && lacks(position.shard, position.sequence));
  }
  /// Whether the oldest message may be one that has not been fetched.
  bool awaits_page() const noexcept {
    return std::any_of(shards_.begin(), shards_.end(), [](const auto& x) {
      return x.has_unread() && !x.has_staged();
    });
  }
  /// Whether this connection has got messages from several shards.
  bool spans_shards() const noexcept {
    return std::count_if(shards_.begin(), shards_.end(),
                         [](const auto& x) { return x.has_news(); })
           > 1;
  }

  /// Where the next connection continues in each shard: before the first
  /// message that has not been sent.
  /// @param held  messages that wait outside the queue of `delivery`.
  std::vector<shard::cursor>
  release_cursors(protocol::client_session& delivery,
                  std::span<const protocol::outbound> held) const;
  /// How far the session has read the shards that it is behind with.
  std::vector<shard::cursor> unread_cursors() const;
  /// The cursors that have moved since the last call. A cursor stays before
  /// the first message that is not acknowledged.
  std::vector<shard::cursor>
  checkpoint_cursors(protocol::client_session& delivery,
                     std::span<const protocol::outbound> held);
  /// The next checkpoint has all cursors that this connection has moved.
  void forget_reports() noexcept {
    for (auto& x : shards_)
      x.forget_report();
  }

private:
  std::vector<shard_progress> shards_;
};

} // namespace troupe::actors
