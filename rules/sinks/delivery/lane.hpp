#pragma once
// Carries the messages of some shards to the target of one sink, in order.

#include "rules/sinks/delivery/dispatch.hpp"
#include "rules/sinks/delivery/feed.hpp"
#include "rules/sinks/delivery/lookahead.hpp"
#include "rules/sinks/delivery/skip_request.hpp"
#include "rules/sinks/parking/parking.hpp"

#include <set>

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
  bool is_stalled = false; ///< The trouble is not only about parked records.

  void add(const progress& other);
};

/// A `lane` or an `archive_lane`. Any thread may call these methods.
class sink_worker : public worker_pool::task {
public:
  virtual progress look() const = 0;
  /// The next run takes up the request, in place of an earlier one.
  virtual void skip(std::shared_ptr<skip_request> request) = 0;
};

/// Each run reads, sends once, and gives the thread back: lanes of one pool
/// take turns. All that it is given outlives it.
class lane final : public sink_worker {
public:
  /// Cursors are told to their shards so often. Each time is an entry of the
  /// log; what was sent since is sent again after a crash.
  static constexpr std::chrono::milliseconds advance_interval{250};
  /// So long a target may be away without an alarm.
  static constexpr std::chrono::seconds patience{60};
  /// A stop for rejections that ends within this time raises no alarm.
  static constexpr std::chrono::seconds stop_alarm_delay{2};

  /// @param shards  ascending
  /// @param workers  more than one only for a single shard.
  lane(const sink_plan& plan, sink_inbox& inbox, sink_history& history,
       shard_port& port, sql::context& world,
       std::span<const std::uint16_t> shards, std::size_t workers,
       std::stop_token stop);
  /// Tells the shards how far it has come.
  ~lane() override;

  clock::time_point run() noexcept override;
  progress look() const override;
  void skip(std::shared_ptr<skip_request> request) override;

private:
  clock::time_point step();
  bool waits() const;
  /// @param is_full  `batch::full`, `batch::overfull` or `batch::crammed`.
  void fill(bool (batch::*is_full)() const noexcept);
  /// @returns whether it has evaluated the message itself.
  bool take(item&& what);
  /// Whether all workers may evaluate the next messages at a time.
  bool may_look_ahead() const;
  /// Shows why the next message waits, once that has lasted.
  /// @returns when to evaluate it again.
  clock::time_point await_schema();
  /// Parks what belongs to failing destinations.
  /// @returns false if nothing may be sent yet.
  bool divert();
  /// Tells the feed that all is done up to the first records that wait.
  void note_done();
  /// Moves the cursors there too.
  void advance_to_waiting();
  void hand_over_dead_letters();
  void carry_out_skip();
  void end_skip();
  /// Sends one record of another shard, slot, destination or topic, to learn
  /// whether the target works.
  /// @returns false if there is none.
  bool probe();
  /// Whether a probe may overtake records of the same shard, to find a failing
  /// destination or topic.
  bool may_probe_for_parking() const;
  /// Whether the target works, as far as is known after a failed send.
  bool is_reachable(const connectors::outcome& answer) const;
  /// Whether other records can be sent while the first one is retried.
  bool lets_others_pass() const;
  /// Sends records of another slot, destination or topic between two retries.
  /// @returns whether it has sent any.
  bool probe_during_pause();
  /// The records with which `probe_during_pause` may begin.
  std::vector<std::size_t> probes_of_pause() const;
  /// @param with_slot  see `dispatch::send_slot`.
  /// @returns whether the target has acknowledged the record.
  bool send_probe(std::size_t place, bool with_slot = false);
  void send();
  void follow(const retry_policy::step& next, const connectors::outcome& answer,
              bool reachable);
  /// Shows why the messages wait.
  /// @param code  what the log gets in place of the target's words in `why`
  void note_trouble(const std::string& why, clock::duration alarm_after,
                    std::string_view code = {});
  void clear_trouble();
  void note_sizes();

  const sink_plan& plan_;
  sink_inbox& inbox_;
  sink_history& history_;
  shard_port& port_;
  sql::context& world_;
  const std::stop_token stop_;
  const std::size_t workers_;
  delivery_ledger ledger_;
  split_gate gate_;
  feed feed_;
  batch batch_;
  lookahead lookahead_;
  dispatch dispatch_;
  parking parking_;
  retry_policy retries_;
  std::string last_error_;     ///< of the target, for the first record
  unsigned slow_in_a_row_ = 0; ///< evaluations
  std::size_t probe_turn_ = 0; ///< chooses among the other shards
  /// The slots, destinations or topics that have failed in this pause.
  std::set<std::uint64_t> failed_in_pause_;
  std::size_t failures_per_pause_ = 0; ///< 0: this pause allows no probes
  std::shared_ptr<skip_request> skipping_;
  clock::time_point retry_at_{};
  std::uint64_t recoveries_ = 0; ///< of the pool, before the last send
  clock::time_point advance_at_{};
  /// `feed::reads` when the rule was last found to be the newest.
  std::uint64_t confirmed_reads_ = 0;
  bool awaits_rule_ = false; ///< the next message may be for a newer FROM
  bool is_rejected_ = false; ///< the kind of `last_error_`
  bool failed_ = false;      ///< `step` has thrown
  std::optional<sql::not_at_hand> lacks_; ///< for the next message
  /// Since when no message has been evaluated for that reason.
  clock::time_point lacks_since_ = worker_pool::never;
  mutable std::mutex mutex_;
  progress parked_;                         ///< guarded by mutex_
  progress shown_;                          ///< guarded by mutex_
  std::shared_ptr<skip_request> next_skip_; ///< guarded by mutex_
};

} // namespace troupe::rules::sinks
