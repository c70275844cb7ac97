#pragma once
// When the shards of one reactor propose their log entries in a cluster.

#include "actors/shards/commit_times.hpp"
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
/// commands it has. The pacer saves entries where that delays nobody (ADR 52):
/// - Deferrable commands join the shard's next entry, or leave after
///   `defer_max`. Under load and for a fleet, they wait longer.
/// - The entries of one iteration are a round. The next round waits until those
///   are committed, but no longer than entries have lately queued for a
///   processor anyway.
/// - While entries hardly queue, a shard may have several of them in flight.
///
/// The caller supplies the time. Belongs to its reactor's thread.
class proposal_pacer {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::milliseconds defer_max{20};
  /// The most entries of a shard that are in flight.
  static constexpr int pipeline_depth = 16;

  /// @param batch_interval  the longest wait for a round.
  proposal_pacer(std::size_t shards, std::chrono::milliseconds batch_interval);
  void grow(std::size_t shards) {
    shards_.resize(shards);
    times_.grow(shards);
  }

  /// A client asks for something, and waits for the answer.
  /// @param source  see `fleet_detector::note`.
  void note_request(std::uint64_t source, time_point now) noexcept {
    requests_.note(source, now);
  }
  /// A client publishes at QoS 0.
  void note_message(std::uint64_t publisher, time_point now) noexcept {
    messages_.note(publisher, now);
  }
  bool serves_fleet(time_point now) const noexcept {
    return batch_interval_.count() != 0 && requests_.sees_fleet(now);
  }
  std::chrono::nanoseconds batch_interval() const noexcept {
    return batch_interval_;
  }
  /// Like `may_propose`, for messages that skip the log.
  bool may_relay(std::uint16_t shard, time_point now);

  /// Whether the shard may propose now. If not, `take_due` returns it later,
  /// unless it has to wait for its own entry in flight.
  bool may_propose(std::uint16_t shard, proposal_urgency urgency,
                   time_point now);
  /// See `commit_times`.
  std::chrono::nanoseconds base(std::uint16_t shard) const noexcept {
    return times_.base(shard);
  }
  /// Whether the shard may have several entries in flight.
  bool pipelines(std::uint16_t shard) const noexcept;
  /// Whether the shard's commits take their time in processors, so that saving
  /// work makes them quicker, and not in disks or the network.
  bool is_processor_bound(std::uint16_t shard) const noexcept;
  /// The shard has proposed an entry, which is in flight until `finished`.
  void proposed(std::uint16_t shard, time_point now);
  void committed(std::uint16_t shard, time_point proposed_at,
                 time_point now) noexcept;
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
  void end_round() noexcept { round_is_open_ = false; }
  /// When `take_due` must be called next; `time_point::max()` if none waits.
  time_point next_deadline() const noexcept;

private:
  struct shard_state {
    time_point deferred_since = time_point::max();
    time_point proposed_at{};
    time_point relay_at = time_point::max();
    time_point due_at = time_point::max();
    bool awaits_round = false;
    bool in_flight = false;
  };
  struct wake_up {
    time_point at;
    std::uint16_t shard;
  };
  bool round_may_begin(time_point now) const noexcept;
  time_point end_of_deferral(time_point since, time_point now) const noexcept;
  /// @returns true, and has the shard wait, if `at` is still to come.
  bool waits_until(std::uint16_t shard, time_point at, time_point now) noexcept;

  std::vector<shard_state> shards_;
  std::chrono::nanoseconds batch_interval_;
  commit_times times_;
  std::size_t in_flight_ = 0;             ///< shards
  time_point due_at_ = time_point::max(); ///< the earliest of all shards
  std::deque<wake_up> wake_ups_;          ///< ascending
  std::vector<std::uint16_t> next_round_;
  time_point next_round_at_ = time_point::min();
  bool round_is_open_ = false;
  time_point relayed_at_{};
  fleet_detector requests_;
  fleet_detector messages_;
};

} // namespace troupe::actors
