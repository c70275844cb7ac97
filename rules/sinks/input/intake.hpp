#pragma once
// A source at work: what another broker has is published here, and given to the
// rules that read it.

#include "base/background_task.hpp"
#include "rules/sinks/delivery/connection_pool.hpp"
#include "rules/sinks/delivery/counters.hpp"
#include "rules/sinks/input/held_messages.hpp"

#include <set>

namespace troupe::rules::sinks {

/// What an operator has to learn about a source, also after it has recovered.
struct source_notes {
  shared_text gap;         ///< see `source_host::report_gap`
  shared_text last_defect; ///< the reason of the newest dead letter
};

/// Has a thread of its own from its making to its end, and connects again
/// whenever it has to. Thread-safe.
class intake final : private connectors::source_host {
public:
  struct plan {
    std::string id;                        ///< `mqtt:branch`
    std::string server;                    ///< for the column of that name
    std::shared_ptr<connection_pool> pool; ///< has the connector of `source`
    std::unique_ptr<connectors::source> source;
    std::shared_ptr<delivery_counters> counters;
    std::shared_ptr<source_notes> notes;
    shard::leader_term writer; ///< in which this node runs the source
    source_record::content first_start;
    std::uint64_t revision = 0; ///< see `source_memory`
  };

  /// How far a source is behind its message queue.
  struct lag {
    std::uint64_t records = 0;
    std::int64_t oldest_ms = 0; ///< Unix time of those being stored; 0: none
  };

  /// What a source has to know of the rules.
  struct rule_view {
    std::vector<std::string> readers; ///< the rules whose FROM names it
    std::uint64_t revision = 0;       ///< of the newest of them
    /// The ids of all sinks of this cluster; not null.
    std::shared_ptr<const std::set<std::string>> sinks;
  };

  intake(plan what, rule_view rules, node_port& port);

  std::uint64_t term() const { return plan_.writer.term; }
  void set_rules(rule_view rules);
  /// Why nothing comes; empty: it is connected; nullopt: not known yet.
  std::optional<std::string> trouble() const;
  /// The last failure, once failures are worth an alarm; otherwise empty.
  std::string alarm() const;
  /// Nullopt: the source does not know its backlog.
  std::optional<lag> current_lag() const;

private:
  void connected() override;
  bool take(std::span<const connectors::arrival> all) override;
  bool holds_messages() const override { return !held_.empty(); }
  connectors::source_memory recall() const override;
  void remember(std::string notes) override;
  void report_backlog(std::uint64_t waiting, std::string trouble) override;
  void report_gap(std::string description) override;

  /// Runs the source until it fails. @returns the pause before the next run.
  clock::duration run();
  /// Fences the previous runs, and reads what they have stored.
  /// @throws connectors::failure
  void take_over();
  bool may_go_on() const;
  /// The rules that read the source now.
  std::vector<std::string> readers() const;
  /// Likewise, once the shards keep messages for them, which is later than a
  /// node learns of a rule. Nullopt: a shard has not done that in time.
  std::optional<std::vector<std::string>> await_readers();
  /// Whether the source's messages would reach neither a topic nor a rule.
  bool lacks_receiver(std::span<const std::string> rules) const;
  void add(const connectors::arrival& what, std::span<const std::string> rules,
           std::vector<shard_port::publication>& to,
           std::vector<dead_letter>& letters);
  dead_letter give_up(protocol::message_ptr message, std::string reason);
  // These two try until they succeed, and return false if the run has to end.
  bool store(std::span<const dead_letter> letters);
  bool publish(std::vector<shard_port::publication> messages);
  /// Publishes, holds or gives up each message. The others stay in `messages`.
  base::result<void>
  try_to_publish(std::vector<shard_port::publication>& messages);
  bool was_sent_from_here(const connectors::arrival& what) const;
  /// @param alarm_after  how long the failure may last without an alarm.
  void note_failure(std::string reason, std::chrono::seconds alarm_after);
  void note_progress();
  /// Requires `mutex_`.
  bool has_recovered(clock::time_point now) const;

  const plan plan_;
  node_port& port_;
  // Of the thread:
  std::stop_token stop_;
  source_record record_;
  held_messages held_;
  std::uint64_t held_revision_ = 0; ///< see `await_readers`
  bool has_taken_over_ = false;
  bool has_failed_ = false;
  /// The other system has a session or offsets for the source, and so keeps its
  /// messages while it does not read.
  bool is_known_there_ = false;
  bool is_superseded_ = false; ///< `source_set` is about to end it
  std::chrono::milliseconds retry_wait_{};
  mutable std::mutex mutex_; ///< guards all that follows but the thread
  rule_view rules_;
  std::optional<std::string> trouble_;
  std::string last_failure_;
  clock::time_point connected_at_{};
  clock::time_point alarm_at_ = worker_pool::never;
  std::string partial_trouble_; ///< see `source_host::report_backlog`
  clock::time_point partial_trouble_since_{};
  std::optional<std::uint64_t> waiting_;
  std::int64_t oldest_ms_ = 0;
  base::background_task task_;
};

} // namespace troupe::rules::sinks
