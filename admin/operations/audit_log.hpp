#pragma once
// The audit log: changes, logins, refused requests and consumption.

#include "actors/shards/record_table.hpp"
#include "admin/operations/audit_files.hpp"
#include "admin/operations/audit_index.hpp"
#include "admin/operations/audit_throttle.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include <condition_variable>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>

namespace troupe::admin {

/// Each entry is written to a file of this node and to a record of the cluster
/// metadata. Every node therefore lists the entries of all nodes, and they
/// survive the loss of a disk. An entry that was made without a majority is
/// replicated later, also after a restart. Thread-safe.
class audit_log {
public:
  using error_handler = std::function<void(const std::string& message)>;

  /// @param file  the file of changes; those of the other kinds lie beside it
  audit_log(std::filesystem::path file, std::string node);
  ~audit_log();
  audit_log(const audit_log&) = delete;
  audit_log& operator=(const audit_log&) = delete;

  /// Loads the entries and starts the thread that writes and replicates. The
  /// node has started, and `records` is valid until `stop`.
  void start(actors::record_board& records, error_handler on_error);
  /// Writes the events that still wait, and ends the thread.
  void stop();

  /// Records a change, and waits up to two seconds for this node's disk.
  /// @param change  has at, who, from, method, path, before, after and status
  void add(boost::json::object&& change, audit_kind kind = audit_kind::change);
  /// Waits until the changes added so far are on a quorum of disks, or for one
  /// second, since a node without a majority must still answer.
  void await_replication();
  /// Records an event, or counts it as a repeat. Does not wait for the disk.
  void note(audit_event event);

  audit_page find(const audit_filter& filter, std::size_t skip,
                  std::size_t limit) const;

private:
  using clock = std::chrono::steady_clock;
  struct inbox;
  struct unreplicated_entry {
    std::string line;
    std::optional<clock::time_point> proposed{};
  };

  // These need mutex_.
  /// Lists a new entry of this node. @returns its line for the file.
  std::string create(audit_kind kind, boost::json::object&& fields);
  void create(const audit_event& event);
  void insert_own(audit_entry entry);
  void insert_replicated(std::string_view line);
  void insert(audit_entry entry);

  void load_file(audit_kind kind);
  void write(audit_kind kind, const std::string& lines);
  void run();
  void write_events();
  void replicate();

  const std::string node_;
  const std::string instance_; ///< makes the ids of this process unique
  audit_files files_;
  /// Shared with the watcher of the records, which outlives this object.
  const std::shared_ptr<inbox> inbox_;
  std::optional<actors::text_table> records_;
  error_handler on_error_;

  mutable std::mutex mutex_; ///< guards the members below, except the thread
  std::condition_variable replicated_;
  std::uint64_t sequence_ = 0;
  audit_index index_;
  audit_throttle throttle_;
  std::array<std::string, audit_kind_names.size()> unwritten_; ///< lines
  std::map<std::string, unreplicated_entry> unreplicated_;     ///< by id
  std::string last_change_id_;
  std::set<std::string> obsolete_ids_; ///< dropped here, and still a record
  std::thread thread_;
};

/// What was changed, without passwords, secrets and tokens, and cut to a length
/// that can be read.
boost::json::value without_secrets(const boost::json::value& x);

} // namespace troupe::admin
