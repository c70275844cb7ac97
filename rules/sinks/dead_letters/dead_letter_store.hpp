#pragma once
// All queues of dead letters, with their size limit and their alarms.

#include "base/background_task.hpp"
#include "rules/sinks/dead_letters/dead_letter_queue.hpp"
#include "rules/sinks/dead_letters/poison_writer.hpp"
#include "shard/command.hpp"

#include <atomic>
#include <map>
#include <set>

namespace troupe::rules::sinks {

class node_port;

/// Each queue is named by a record of the cluster metadata, which is written
/// together with the queue's subscription. A thread of the store follows the
/// queues on this node's replicas, so every node has the same statistics.
///
/// Thread-safe. Calls that take a stop token block, so reactors must not make
/// them.
class dead_letter_store {
public:
  /// The arguments outlive this.
  dead_letter_store(node_port& port, actors::shared_state& node);

  /// Returns the subscription of the queue that a record of the cluster
  /// metadata names, or nothing for any other record.
  static std::vector<shard::hold_command>
  holds_of_record(const std::string& key);

  /// Ends the threads. Call it while the node still runs.
  void stop();
  /// @param limit  0: none.
  void set_max_bytes(std::uint64_t limit) { max_bytes_ = limit; }
  /// Applies `durable.set_poison_aside` .
  void set_poison_aside(bool enabled) { poison_.configure(enabled); }

  /// Waits until the letters are committed. After an error the caller must keep
  /// the original messages and try again: `exhausted` means that the store is
  /// full. The last call that is accepted may exceed the limit.
  /// Any publisher can make SQL fail, so such letters never make a caller wait
  /// for room. Beyond `room_for` them, they are counted and left out.
  base::result<void> add(std::span<const dead_letter> letters,
                         const std::stop_token& stop);
  /// Returns the queue, with current statistics, or `not_found` if it has never
  /// had a letter. A queue lives as long as the store.
  base::result<dead_letter_queue*> open(const std::string& name,
                                        const std::stop_token& stop);
  /// Deletes the letters of a queue up to an id. @returns their number.
  base::result<std::uint64_t> purge(const std::string& name,
                                    std::uint64_t up_to,
                                    const std::stop_token& stop);
  /// Lists the queues that are not empty. Changes that other nodes have made
  /// show within about a second.
  dead_letter_stats stats() const;
  /// How much the queues with this prefix may grow together. They may have the
  /// limit divided by `divisor`. Without a limit, they count as one session.
  std::uint64_t room_for(std::string_view prefix, unsigned divisor) const;

  /// The sink id under which targets see the replays of a queue.
  std::string replay_id(const std::string& name) const;
  /// Is held during a replay, so that this node sends no letter twice.
  std::mutex& replay_mutex() { return replay_mutex_; }

private:
  dead_letter_queue& queue_named(const std::string& name);
  /// Makes sure that the shard keeps what is appended to the queue.
  base::result<void> subscribe(const std::string& name,
                               const std::stop_token& stop);
  base::result<void> add_sql_failures(dead_letter_queue& queue,
                                      std::span<const dead_letter> letters,
                                      const std::stop_token& stop);
  /// Only a limit makes it necessary to wait until a long queue is counted.
  base::result<void> count_added(dead_letter_queue& queue,
                                 const std::stop_token& stop);
  base::background_task::duration refresh_queues();
  void set_alarms(const dead_letter_stats& now);

  node_port& port_;
  actors::shared_state& node_;
  std::atomic<std::uint64_t> max_bytes_{0};
  std::atomic<std::uint64_t> skipped_{0};
  std::atomic<std::int64_t> skipped_at_ms_{0}; ///< Unix time
  std::mutex sql_room_mutex_; ///< keeps two workers from using the same room
  std::mutex replay_mutex_;
  mutable std::mutex mutex_; ///< guards the next two
  std::map<std::string, dead_letter_queue> queues_;
  std::set<std::string> subscribed_;
  std::set<std::string> alarms_; ///< used by the thread only
  poison_writer poison_;
  base::background_task task_;
};

} // namespace troupe::rules::sinks
