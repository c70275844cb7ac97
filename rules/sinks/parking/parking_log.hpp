#pragma once
// The parked queues of one sink in one shard, and the entries that store them.

#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_plan.hpp"
#include "rules/sinks/parking/parking_entry.hpp"
#include "rules/sinks/parking/parking_policy.hpp"

#include <list>
#include <set>

namespace troupe::rules::sinks {

/// The records that wait for one destination, or for one of its topics. They
/// stay on the disk.
struct parked_queue {
  queue_label label;
  std::uint64_t read_after = 0; ///< Entries up to this one are delivered.
  output_key next{};            ///< It takes no stored output before this one.
  output_key delivered{};
  std::uint64_t waiting = 0;
  std::int64_t oldest_ms = 0;
  /// It has not failed since it was loaded, and a changed rule or action may
  /// lead its records to a destination that new records reach directly.
  bool goes_first = false;
  parked_retries retries{};
  clock::time_point served_at{};
  std::string trouble{};
  clock::time_point alarm_at = worker_pool::never;
  /// The label's topic keys, if they are not the current ones.
  std::optional<protocol::topic_keys> former_keys{};
};

/// Lives for one term of this node as the shard's leader. Calls block, and
/// return false or nothing if the shard does not answer. One thread at a time.
class parking_log {
public:
  struct page {
    std::vector<parked_output> outputs;
    /// For each output, the `read_after` from which it is found again.
    std::vector<std::uint64_t> found_after;
    std::uint64_t up_to = 0;
    bool is_complete = false;
  };

  parking_log(const sink_plan& plan, shard_port& port,
              shard::leader_term leader, std::stop_token stop);

  std::uint64_t term() const { return leader_.term; }
  /// Fences earlier leaders, and reads what they have parked. It has to succeed
  /// before any other call.
  bool load();
  bool is_loaded() const { return is_loaded_; }
  /// By ascending rank.
  std::list<parked_queue>& queues() { return queues_; }
  const std::list<parked_queue>& queues() const { return queues_; }

  /// Whether an earlier worker has parked it, and not moved the sink's cursor.
  bool has(const connectors::position& at) const {
    return ahead_of_cursor_.contains({at.sequence, at.item});
  }
  /// Null if the record is sent directly.
  parked_queue* queue_for(const connectors::record& one);
  /// Opens a queue that begins with this record. Null if that is not possible.
  parked_queue* open(const connectors::record& first, std::uint32_t partitions);
  /// Like `open`, but the queue takes only that record's topic.
  parked_queue* open_for_topic(const connectors::record& first);

  shard_port::publication entry_for(const parked_queue& queue,
                                    std::vector<parked_output> outputs) const;
  /// Notes that such an entry is committed.
  void note_added(parked_queue& queue, std::span<const parked_output> outputs);
  std::optional<page> read(const parked_queue& queue);
  /// Stores how far the queue is delivered, and removes it if nothing waits.
  bool store_progress(parked_queue& queue);

  bool needs_trim() const { return needs_trim_; }
  /// Lets the shard drop delivered entries.
  void trim();

private:
  std::optional<shard_port::page> fetch(const std::string& holder,
                                        std::uint64_t after, std::size_t limit);
  void replay(const protocol::outbound& stored, std::uint64_t sink_cursor);
  bool prove_subscription();

  const connectors::action& action_;
  shard_port& port_;
  const shard::leader_term leader_;
  const std::stop_token stop_;
  const std::string sink_holder_;
  const std::string holder_;
  const std::string topic_prefix_;
  std::list<parked_queue> queues_;
  std::set<output_key> ahead_of_cursor_;
  std::uint64_t read_up_to_ = 0;
  std::uint64_t newest_parked_ = 0; ///< a sequence of the sink's messages
  /// Entries up to `first` can go when the sink's cursor is at `second`.
  std::optional<std::pair<std::uint64_t, std::uint64_t>> planned_trim_;
  bool is_loaded_ = false;
  bool is_subscribed_ = false;
  bool needs_trim_ = false;
};

/// As `queue_label::destination`.
std::uint64_t destination_hash(const connectors::action& action,
                               const connectors::record& one);

} // namespace troupe::rules::sinks
