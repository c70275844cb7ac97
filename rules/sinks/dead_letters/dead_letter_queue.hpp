#pragma once
// The dead letters of one action, source or group.

#include "rules/sinks/dead_letters/dead_letter.hpp"
#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/figures.hpp"

#include <deque>
#include <mutex>
#include <unordered_map>

namespace troupe::rules::sinks {

/// A queue is a durable subscriber of a topic that no client can name. The
/// topic's shard stores and replicates the letters, and a letter's id is its
/// sequence there. Letters therefore leave a queue from its front only.
///
/// Thread-safe. Calls other than `stats` block, so reactors must not make them.
class dead_letter_queue {
public:
  /// @param port  outlives this.
  dead_letter_queue(shard_port& port, std::string name);

  /// The letters from before a split stay in shard 0.
  std::uint16_t shard_of_letter(std::uint64_t id) const;

  bool has_sql_failures() const { return has_sql_failures_; }

  /// The subscriber and the topic under which a queue's letters are stored.
  static std::string holder_of(const std::string& name);
  static std::string topic_of(const std::string& name);

  /// Waits until the letters are committed. The subscription must exist.
  base::result<void> append(std::span<const dead_letter> letters,
                            const std::stop_token& stop);
  /// Like `append`, for failures of SQL. It leaves out a letter that the disk
  /// refuses, or whose publisher would have more than remains of `room` then.
  /// @returns how many letters it has left out.
  base::result<std::size_t> offer(std::span<const dead_letter> letters,
                                  std::uint64_t room,
                                  const std::stop_token& stop);
  /// Returns up to `limit` letters with an id above `after`, fewer if they are
  /// large, and none only at the end of the queue.
  base::result<std::vector<dead_letter>>
  read(std::uint64_t after, std::size_t limit, const std::stop_token& stop);
  /// Removes the letters up to this id, and waits until that is committed.
  base::result<void> remove(std::uint64_t up_to, const std::stop_token& stop);

  /// Brings the statistics up to date with this node's replica of the shard. It
  /// reads only the letters that are new since the last call.
  /// @param is_brief  It reads only a few pages, and leaves the rest to a later
  /// call.
  base::result<void> refresh(const std::stop_token& stop,
                             bool is_brief = false);
  dead_letter_stats::queue stats() const;
  /// The number of letters up to this id, as of the last `refresh`.
  std::uint64_t count_up_to(std::uint64_t id) const;

private:
  /// One letter. A very long queue counts its newer letters in runs, which have
  /// no publisher, and count in full until their last letter has gone.
  struct entry {
    std::uint64_t id = 0;      ///< of the last letter
    std::uint64_t ordinal = 0; ///< the number of letters counted up to there
    std::uint32_t bytes = 0;
    std::uint32_t publisher = 0; ///< a hash; 0 without `has_sql_failures`
  };

  /// Returns a page that has messages or is the last one.
  base::result<shard_port::page> read_page(std::uint64_t after,
                                           std::size_t limit,
                                           const std::stop_token& stop);
  /// Likewise, of one shard.
  base::result<shard_port::page> read_shard(shard_port::place from,
                                            std::size_t limit,
                                            const std::stop_token& stop);
  void forget_before(const shard_port::page& front);
  void count(const shard_port::page& page);

  shard_port& port_;
  const std::string holder_;
  const std::string topic_;
  const bool has_sql_failures_;
  std::timed_mutex refresh_mutex_; ///< is held during a whole `refresh`
  mutable std::mutex mutex_;       ///< guards the members below
  std::unordered_map<std::uint32_t, std::uint64_t> bytes_by_publisher_;
  std::deque<entry> entries_;
  std::uint64_t forgotten_ = 0; ///< the `ordinal` before the first entry
  dead_letter_stats::queue stats_;
};

} // namespace troupe::rules::sinks
