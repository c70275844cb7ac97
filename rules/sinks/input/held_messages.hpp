#pragma once
// The messages of a source that wait for a receiver at its quota (ADR 53).

#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/input/source_record.hpp"

#include <chrono>
#include <deque>
#include <map>

namespace troupe::rules::sinks {

class dead_letter_queue;

/// Keeps them in one queue of the dead-letter store, and publishes those of
/// each destination in order. A destination is a topic, or a topic key. The
/// queue shrinks only at its front, so the source's record says how far each
/// destination has come. One thread; calls block.
class held_messages {
public:
  static constexpr std::size_t destinations_max = 1'000;

  held_messages(node_port& port, std::string source_id,
                shard::leader_term writer, source_record& record);

  static std::string queue_of(const std::string& source_id);
  std::uint64_t destination_of(const protocol::message& message) const;

  /// Reads the whole queue. Call it after each `source_record::take_over`.
  base::result<void> load(const std::stop_token& stop);
  /// Finds the messages that `add` has stored, even if it has failed.
  base::result<void> catch_up(const std::stop_token& stop);
  /// Whether the message would overtake a held one, as of `catch_up`.
  bool must_wait(const protocol::message& message) const;
  bool empty() const { return destinations_.empty(); }
  base::result<void> add(std::span<const shard_port::publication> messages,
                         const std::stop_token& stop);
  /// Tries some destinations if that is due, and returns soon. The next call
  /// repeats what has failed.
  void release(const std::stop_token& stop);

private:
  /// Quotas are recalculated only once a second, so a receiver with room for
  /// one message would accept all. It gets portions, which double while it
  /// accepts them.
  struct portion {
    std::size_t bytes = std::size_t{128} << 10U;
    std::size_t used = 0;
    std::chrono::steady_clock::time_point used_at{};

    /// Begins the next portion if the quota has had time to count this one.
    /// @returns whether a message may be published.
    bool renew(std::chrono::steady_clock::time_point now);
  };
  struct destination {
    std::deque<std::uint64_t> waiting; ///< ids in the queue
    std::uint64_t released = 0;        ///< the last id that is done
    bool has_room = false;             ///< at the last try
    portion allowed{};
  };

  base::result<void>
  check_limits(std::span<const shard_port::publication> more) const;
  void try_destinations(const std::stop_token& stop);
  base::result<void> release_page(destination& to, const std::stop_token& stop);
  /// Stores the progress, and then removes the front of the queue.
  base::result<void> save(const std::stop_token& stop);

  node_port& port_;
  const std::string source_id_;
  const shard::leader_term writer_;
  source_record& record_;
  dead_letter_queue* queue_ = nullptr; ///< null until it exists
  std::map<std::uint64_t, destination> destinations_;
  std::uint64_t scanned_id_ = 0;
  std::uint64_t removed_id_ = 0;
  bool is_caught_up_ = false;
  std::uint64_t last_tried_ = 0; ///< a key of `destinations_`
  std::chrono::steady_clock::time_point next_try_{};
};

} // namespace troupe::rules::sinks
