#pragma once
// The thread that writes log.db. Inside storage/ only.

#include "storage/counter.hpp"
#include "storage/database.hpp"
#include "storage/log_files.hpp"
#include "storage/log_progress.hpp"
#include "storage/wal_pages.hpp"
#include "storage/work_queue.hpp"

#include <chrono>
#include <map>
#include <thread>
#include <vector>

namespace troupe::storage {

/// What a shard asks for.
struct log_task {
  enum class kind : std::uint8_t {
    append,
    truncate,
    hard,
    lost,
    trim,
    restart,
    probe,
    erase
  };
  kind what;
  std::uint16_t shard;
  std::uint64_t index; ///< of the entry, the first or the last one to go
  std::string bytes;
};

/// Gathers tasks, writes them in groups, tells. Borrows what it is given.
class log_writer {
public:
  log_writer(const log_store_options& options, database& db, log_files& files);
  ~log_writer() { stop(); }

  /// Before `start`: what is there fills memory, and write-ahead logs that the
  /// next start reads. It moves to sorted files as soon as it is trimmed, so
  /// that next to nothing of it is written.
  void move_when_trimmed();
  log_ticket push(log_task task) {
    return log_ticket{queue_.push(std::move(task))};
  }
  log_progress& progress() noexcept { return progress_; }
  void start(log_store::listener told);
  bool step(std::size_t requests_max);
  void stop();
  log_counters counters() const noexcept;
  write_times timing() const { return timer_.read(clock::now()); }

private:
  using clock = std::chrono::steady_clock;
  struct trim_request {
    std::uint64_t up_to = 0;
    std::string beginning; ///< empty: none
  };

  // All of the following: on the writer thread, or that of `step`.
  void run();
  bool write_group();
  bool add(log_task& task);
  bool add_append(log_task& task);
  bool add_truncate(const log_task& task);
  void note_trim(const log_task& task);
  void add_restart(const log_task& task);
  void add_erase(std::uint16_t shard);
  void forget_heavy(std::uint16_t shard, std::uint64_t up_to);
  void look_at_memtables();
  bool flush_if_light();
  bool trims_are_due() const;
  void add_trims();
  bool write(bool sync);
  void fail(const std::string& what);

  const log_store_options& options_;
  database& db_;
  log_files& files_;
  wal_pages pages_{db_, options_.directory};
  work_queue<log_task> queue_;
  log_progress progress_;
  std::thread thread_;
  bool running_ = false; ///< started, not stopped, and no write has failed
  log_store::listener told_;
  std::vector<log_task> tasks_;         ///< of the group
  std::vector<appended> group_;         ///< to be told after the next write
  std::uint64_t unsynced_requests_ = 0; ///< taken since the last report
  shard_ranges ranges_;
  std::map<std::uint16_t, trim_request> trims_; ///< asked for, not written
  std::optional<clock::time_point> trims_due_;
  std::uint64_t untrimmed_ = 0; ///< bytes appended since trims were written
  std::uint64_t unmoved_ = 0;   ///< bytes appended since `flush_if_light` moved
  /// By shard the last of its entries that `move_when_trimmed` is about, or
  /// that are so large themselves.
  std::map<std::uint16_t, std::uint64_t> heavy_;
  bool lighter_ = false;            ///< much was trimmed, and nothing moved yet
  bool is_sealed_ = true;           ///< an empty group follows the last one
  std::vector<log_record> records_; ///< of the group
  std::vector<log_record> late_; ///< see `broken_rules::tells_before_it_writes`

  write_timer timer_;
  counter groups_;
  counter entries_;
  counter bytes_;
  counter write_ns_;
  counter longest_write_;
  counter largest_group_;
};

} // namespace troupe::storage
