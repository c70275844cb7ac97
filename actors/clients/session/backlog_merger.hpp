#pragma once
// Reads a session's backlog from several shards in the order of acceptance.

#include "actors/clients/session/catch_up.hpp"
#include "protocol/ring.hpp"
#include "shard/state/effects.hpp"

#include <vector>

namespace troupe::actors {

struct metrics;

/// Stages the next messages of each shard, and hands out the oldest one once no
/// shard can have an older one (ADR 47). A session has a merger only while it
/// is behind. Not thread-safe.
class backlog_merger {
public:
  /// The limits of the session's queue, which the shards share.
  struct limits {
    std::size_t messages = 0;
    std::size_t bytes = 0; ///< 0: none
  };

  /// @param numbers  count the staged messages as queued.
  backlog_merger(catch_up& positions, limits queue, metrics& numbers) noexcept
    : positions_(positions),
      queue_(queue),
      numbers_(numbers) {}
  backlog_merger(const backlog_merger&) = delete;
  backlog_merger& operator=(const backlog_merger&) = delete;
  ~backlog_merger();

  /// Calls `fetch(shard, after, limit)` for each page that is needed.
  template <class F>
  void begin_fetches(F&& fetch) {
    positions_.for_each([&](shard_progress& x) {
      if (x.has_unread() && wants_page(x.shard()) && x.begin_fetch())
        fetch(x.shard(), x.read(), page_size());
    });
  }
  /// Takes as many messages as fit, and ends the fetch.
  void add_page(shard::fetched_page& page);
  /// Takes the live copy of a shard that has nothing unread.
  /// @returns false if there is no room, so that it has to be fetched.
  bool add_live(protocol::outbound&& copy);

  /// The oldest message. It is null if there is none, or a page is awaited.
  /// @param split  the messages of shard 0 below this sequence precede all
  /// others, whatever their times are.
  const protocol::outbound* next(std::uint64_t split = 0) noexcept;
  /// Accepts and returns the message that `next` has just shown.
  protocol::outbound take();
  std::size_t bytes() const noexcept { return bytes_; }

private:
  struct lane {
    std::uint16_t shard = 0;
    protocol::time_point first_at{}; ///< `accepted_at` of the first message
    std::size_t bytes = 0;
    protocol::ring<protocol::outbound> messages{}; ///< never empty
  };

  std::size_t page_size() const noexcept;
  std::size_t lane_bytes_max() const noexcept;
  lane* find(std::uint16_t shard) noexcept;
  bool wants_page(std::uint16_t shard) noexcept;
  lane& lane_for(const protocol::outbound& x);
  void push(lane& to, protocol::outbound&& x);
  void forget(const protocol::message& x) noexcept;

  catch_up& positions_;
  limits queue_;
  metrics& numbers_;
  std::vector<lane> lanes_;
  lane* oldest_ = nullptr; ///< as of `next`
  std::size_t bytes_ = 0;
};

} // namespace troupe::actors
