#pragma once
// When the shards of one reactor propose their log entries in a cluster.

#include "actors/shards/fleet_detector.hpp"
#include "shard/command.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <span>
#include <vector>

namespace troupe::actors {

/// How soon the commands that a shard has gathered must be proposed.
enum class proposal_urgency : std::uint8_t {
  immediate,  ///< waiting saves nothing: the entry is large, or needs no log
  awaited,    ///< a client or another shard waits for a command
  deferrable, ///< nobody waits for any command
};

/// What makes a command awaited that otherwise could be deferred.
struct proposal_waiters {
  bool claim = false;   ///< a claim waits for a release by this node
  bool connack = false; ///< it may wait for a forwarded command
  bool leases = false;  ///< a group's backlog flows as fast as it is finished
};

/// @param batch_max  from this many commands on, the urgency is `immediate`.
proposal_urgency urgency_of(std::span<const shard::command> commands,
                            proposal_waiters waiters, std::size_t batch_max);

/// An entry costs a disk write and peer messages on every node, however few
/// commands it has. Three policies therefore save entries:
/// - Deferrable commands join the shard's next entry, or leave after
///   `defer_max`. Under load, that delay is renewed up to four times.
/// - While several entries of the reactor are in flight, its shards propose
///   together, in one round per `round_interval`. A round shares its disk write
///   and its packets. With fewer entries in flight nothing waits for a round.
/// - For a fleet (see `fleet_detector`), rounds begin only at multiples of the
///   batch interval on the wall clock, and so at the same time on all nodes.
///   Deferrable commands then wait up to 250 ms. See ADR 37.
///
/// The caller supplies the time. Belongs to its reactor's thread.
class proposal_pacer {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::milliseconds defer_max{20};
  static constexpr std::chrono::milliseconds round_interval{2};

  /// @param shards, reactors  of the whole node.
  /// @param batch_interval    0: a fleet is treated like other clients.
  proposal_pacer(std::size_t shards, std::size_t reactors,
                 std::chrono::milliseconds batch_interval = {});

  /// A client asks for something, and waits for the answer.
  /// @param source  see `fleet_detector::note`.
  void note_request(std::uint64_t source, time_point now) noexcept {
    fleet_.note(source, in_flight_ != 0 || !next_round_.empty(), now);
  }
  /// A client publishes at QoS 0.
  void note_message(std::uint64_t publisher, time_point now) noexcept {
    fleet_.note(publisher, true, now);
  }
  bool batches(time_point now) const noexcept {
    return batch_interval_.count() != 0 && fleet_.sees_fleet(now);
  }
  /// The wall clock shows `wall` at `now`.
  void align(std::chrono::nanoseconds wall, time_point now) noexcept {
    wall_offset_ = wall - now.time_since_epoch();
  }
  /// Begins a fleet's round if it is due. @returns whether it has.
  bool begin_batch(time_point now) noexcept;
  /// Like `may_propose`, for messages that skip the log.
  bool may_relay(std::uint16_t shard, time_point now);

  /// Whether the shard may propose now. If not, `take_due` returns it later.
  bool may_propose(std::uint16_t shard, proposal_urgency urgency,
                   time_point now);
  /// The shard has proposed an entry, which is in flight until `finished`.
  void proposed(std::uint16_t shard, time_point now);
  /// The shard has no entry in flight. May be called repeatedly.
  void finished(std::uint16_t shard) noexcept;

  /// Has `take_due` return the shard at that time, which must not be before
  /// that of an earlier call.
  void wake(std::uint16_t shard, time_point at) {
    wake_ups_.push_back({at, shard});
  }

  /// Removes and returns the waiting shards that should try again.
  /// @param now  `time_point::max()` returns all of them.
  std::vector<std::uint16_t> take_due(time_point now);
  /// Ends the event loop iteration, and with it the current round.
  void end_round() noexcept {
    round_is_open_ = false;
    open_iterations_ -= open_iterations_ != 0 ? 1 : 0;
  }
  /// When `take_due` must be called next; `time_point::max()` if none waits.
  time_point next_deadline(time_point now = {}) const noexcept;

private:
  struct shard_state {
    time_point deferred_until = time_point::max();
    bool awaits_round = false;
    bool in_flight = false;
  };
  struct deferral {
    time_point until;
    std::uint16_t shard;
  };
  bool round_may_begin(time_point now) const noexcept;
  /// @returns true if the shard need not wait for a round.
  bool join_round(std::uint16_t shard, time_point now);
  /// The first multiple of the batch interval that is not before `at`.
  time_point batch_after(time_point at) const noexcept;

  std::vector<shard_state> shards_;
  std::size_t loaded_from_; ///< entries in flight that count as load
  std::size_t in_flight_ = 0;
  std::deque<deferral> deferrals_; ///< ascending; some may be obsolete
  std::deque<deferral> wake_ups_;  ///< ascending
  std::vector<std::uint16_t> next_round_;
  time_point next_round_at_ = time_point::min();
  bool round_is_open_ = false;
  std::chrono::nanoseconds batch_interval_;
  std::chrono::nanoseconds wall_offset_{0};
  time_point next_batch_at_ = time_point::min();
  time_point last_batch_at_{};
  unsigned open_iterations_ = 0; ///< of a fleet's round
  fleet_detector fleet_;
};

} // namespace troupe::actors
