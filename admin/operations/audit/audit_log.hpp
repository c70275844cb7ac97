#pragma once
// The audit log: changes, commands, logins, refused requests and consumption.

#include "admin/operations/audit/audit_files.hpp"
#include "admin/operations/audit/audit_queue.hpp"
#include "admin/operations/audit/audit_throttle.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <condition_variable>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace troupe::actors {
class node;
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

class audit_cache;

/// Each entry is written to a file of this node and sent to shard 0 (ADR 59).
/// An entry that was made without a majority is sent later, also after a
/// restart. Thread-safe.
class audit_log {
public:
  audit_log(std::filesystem::path directory, std::string node);
  ~audit_log();
  audit_log(const audit_log&) = delete;
  audit_log& operator=(const audit_log&) = delete;

  /// Starts the thread that replicates. The node has started, and is valid
  /// until `stop`.
  void start(actors::node& node, audit_error_handler on_error);
  /// Writes the events that still wait, and ends the threads.
  void stop();

  /// Records a change, and waits up to two seconds for this node's disk. What a
  /// caller `device NAME` changes counts as frequent.
  /// @param change  has at, who, from, method, path, before, after and status,
  ///                and may have namespace and device
  void add(boost::json::object&& change, audit_kind kind = audit_kind::change);
  /// Waits until the entries made so far are on a quorum of disks, or for one
  /// second, since a node without a majority must still answer.
  /// @returns whether they are.
  bool await_replication();
  /// Records an event, or counts it as a repeat unless it is a command. Does
  /// not wait for the disk.
  void note(audit_event event);

  struct local_matches {
    std::vector<shard::audit_match> newest{};
    std::size_t count = 0;
  };
  /// Searches the entries that shard 0 lacks after `await_replication`.
  local_matches find_local(const shard::audit_filter& filter,
                           std::size_t limit);
  /// Searches all that this node has in memory, while shard 0 is unavailable.
  local_matches find_cached(const shard::audit_filter& filter,
                            std::size_t limit) const;

  struct statistics {
    std::uint64_t waiting = 0; ///< for shard 0
    std::uint64_t dropped = 0; ///< they are only in the files
    std::uint64_t cached = 0;
  };
  statistics stats() const;

private:
  using clock = std::chrono::steady_clock;
  struct inbox;

  // These need mutex_.
  void stamp(audit_kind kind, boost::json::object& fields);
  void create(const audit_event& event);
  void enqueue(std::optional<audit_entry> entry);

  // These run on the thread.
  clock::duration run();
  void import_earlier_entries();
  void send_batches();

  const std::string node_;
  const std::string instance_; ///< makes the ids of this process unique
  audit_files files_;
  /// Shared with the watchers of the records, which outlive this object.
  const std::shared_ptr<inbox> inbox_;
  actors::shared_state* shared_ = nullptr;
  std::unique_ptr<audit_cache> cache_; ///< null until `start`
  audit_error_handler on_error_;

  // These belong to the thread.
  clock::time_point sent_at_{};
  clock::time_point next_size_check_{};
  std::optional<clock::time_point> gathers_until_;
  statistics last_stats_;
  bool are_records_erased_ = false;

  mutable std::mutex mutex_; ///< guards the members below
  std::condition_variable replicated_;
  std::uint64_t sequence_ = 0;
  std::uint64_t dropped_ = 0;
  audit_throttle throttle_;
  audit_queue queue_;
  /// `queue_` has got the earlier entries. Only the thread sets this.
  bool is_imported_ = false;
};

/// What was changed, without passwords, secrets and tokens, and cut to a length
/// that can be read.
boost::json::value without_secrets(const boost::json::value& x);

} // namespace troupe::admin
