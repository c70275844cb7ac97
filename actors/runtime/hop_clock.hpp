#pragma once
// How long messages take through one reactor.

#include "actors/observation/hop_histogram.hpp"

#include <chrono>
#include <cstdint>
#include <vector>

namespace troupe::shard {
struct log_entry;
} // namespace troupe::shard

namespace troupe::actors {

class event_loop;

/// Reads the clock for many messages together: once when a turn begins, when
/// its batches have left, and after some writes. For the reactor's thread.
class hop_clock {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// When what came in a turn was received: as it is stored, and for measuring,
  /// see `protocol::message_options`.
  struct received {
    time_point turn;
    time_point at;
    std::uint8_t part = 0;
  };

  explicit hop_clock(event_loop& of) : of_(of) {}

  const received& received_in(time_point turn) noexcept {
    if (received_.turn != turn)
      begin(turn);
    return received_;
  }
  /// A steady time after the arrival of all that the reactor has read, and
  /// after each earlier result. The start of the turn may be before both.
  time_point next_acceptance() noexcept;
  /// A message that came in this turn is with its receivers' reactors when the
  /// batches of the turn are sent.
  void routed() noexcept { ++routed_; }
  /// These have been.
  void batches_sent();
  /// The turn ends, and its batches are still here.
  void batches_wait();
  /// These messages are written.
  /// @param end  as of `hop_times::take`.
  void wrote(hop_times& what, std::uint64_t end);
  /// The PUBACK for a PUBLISH that came at `arrival` leaves in this turn.
  void acknowledged(time_point arrival) {
    if (acknowledged_.empty() || acknowledged_.back().received != arrival)
      acknowledged_.push_back({arrival, arrival, 0});
    ++acknowledged_.back().count;
  }
  /// This node has learned that its logged entry is committed.
  void committed(std::uint16_t shard_number, const shard::log_entry& entry,
                 time_point proposed_at);
  /// A message leaves a queue, a backlog or a group. It does not carry the time
  /// of its commit, so that of its shard's latest entry is deducted from its
  /// age.
  /// @param shard_number  is `shard_position::none` if there was no commit.
  void dequeued(time_point arrival, std::uint16_t shard_number) noexcept;
  void turn_took(std::chrono::steady_clock::duration length);

private:
  void begin(time_point turn) noexcept;
  void note_written(time_point at);

  struct waiting {
    time_point received;
    time_point taken;
    std::uint64_t count;
  };
  event_loop& of_;
  std::uint64_t routed_ = 0; ///< in this turn
  received received_{};
  time_point accepted_at_ = time_point::min();
  std::uint64_t bytes_read_ = 0;       ///< when the clock was read for that
  std::vector<waiting> routed_before_; ///< of earlier turns
  std::vector<waiting> acknowledged_;  ///< in this turn
  std::vector<waiting> written_;       ///< since the clock was read
  std::size_t writes_ = 0;             ///< likewise
};

} // namespace troupe::actors
