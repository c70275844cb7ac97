#pragma once
// Carries the messages of some shards to the target of one sink, in order.

#include "rules/sinks/delivery/batch.hpp"
#include "rules/sinks/delivery/feed.hpp"
#include "rules/sinks/delivery/retry_rules.hpp"

namespace troupe::rules::sinks {

/// How far a lane is, or all lanes of a sink.
struct progress {
  std::uint64_t inflight = 0; ///< records
  std::uint64_t queuing = 0;  ///< messages
  /// When the first message was received that is not acknowledged; 0: none is.
  std::int64_t oldest_ms = 0;
  std::string trouble{}; ///< why nothing goes on; empty: it does
  /// When the trouble is worth an alarm.
  clock::time_point alarm_at = worker_pool::never;

  void add(const progress& other);
};

/// Each run reads, sends once, and gives the thread back: lanes of one pool
/// take turns. All that it is given outlives it.
class lane final : public worker_pool::task {
public:
  /// Cursors are told to their shards so often. Each time is an entry of the
  /// log; what was sent since is sent again after a crash.
  static constexpr std::chrono::milliseconds advance_interval{250};
  /// So long a target may be away without an alarm.
  static constexpr std::chrono::seconds patience{60};

  /// @param shards  ascending
  lane(const sink_plan& plan, sink_inbox& inbox, shard_port& port,
       sql::context& world, std::span<const std::uint16_t> shards,
       std::stop_token stop);
  /// Tells the shards how far it has come.
  ~lane() override;

  clock::time_point run() noexcept override;
  /// Any thread.
  progress look() const;

private:
  clock::time_point step();
  bool waits() const;
  void fill();
  void take(item&& what);
  /// Shows why the next message waits, once that has lasted.
  /// @returns when to evaluate it again.
  clock::time_point await_schema();
  void publish_dead_letters();
  void send();
  /// The target has named what it has not taken.
  void sort_out(std::size_t sent, const connectors::outcome& answer);
  void note_answer(const connectors::outcome& answer,
                   std::chrono::milliseconds wait);
  void note_sizes();

  const sink_plan& plan_;
  sink_inbox& inbox_;
  shard_port& port_;
  sql::context& world_;
  const std::stop_token stop_;
  feed feed_;
  batch batch_;
  retry_rules retries_;
  clock::time_point retry_at_{};
  std::uint64_t recoveries_ = 0; ///< of the pool, before the last send
  clock::time_point advance_at_{};
  /// `feed::reads` when the rule was last found to be the newest.
  std::uint64_t confirmed_reads_ = 0;
  bool awaits_rule_ = false; ///< the next message may be for a newer FROM
  bool failed_ = false;      ///< `step` has thrown
  std::optional<sql::not_at_hand> lacks_; ///< for the next message
  /// Since when no message has been evaluated for that reason.
  clock::time_point lacks_since_ = worker_pool::never;
  mutable std::mutex mutex_;
  progress shown_; ///< guarded by mutex_
};

} // namespace troupe::rules::sinks
