#pragma once
// The rows of all shards of a cluster at one instant, for a backup (ADR 22).

#include "base/result.hpp"
#include "storage/state_store.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

class node;
struct shared_state;

/// The committed state of the cluster at one instant. It keeps files of the
/// state database open, so it must be destroyed before the node stops.
struct cluster_snapshot {
  /// One cursor for each `row_family`, over all shards.
  std::vector<std::unique_ptr<storage::row_cursor>> families;
  /// The longest time for which an attempt paused the cluster.
  std::chrono::milliseconds pause{0};
  unsigned attempts = 0;
};

/// Takes a `cluster_snapshot` from this node's replicas. The methods block, so
/// they must not be called on a reactor.
class backup_cut {
public:
  /// The metadata record that names the node which makes a backup.
  static constexpr std::string_view record_key = "backup/running";
  /// A node resumes by itself after this time, whatever the backup's node does.
  /// The timing wheel adds up to one tick, which is 100 ms by default.
  static constexpr std::chrono::milliseconds pause_max{800};
  static constexpr unsigned attempts_max = 5;

  /// Makes this node pause whenever a backup on any node asks for that.
  static void follow_pauses(shared_state& shared);

  /// @param wait  lets about a millisecond pass, and returns false if the
  ///              backup is to be given up.
  backup_cut(node& local, std::function<bool()> wait);
  /// Lets other nodes make backups again.
  ~backup_cut();
  backup_cut(const backup_cut&) = delete;
  backup_cut& operator=(const backup_cut&) = delete;

  /// Reserves the cluster for this backup. It fails without a majority, and
  /// while another node makes a backup.
  base::result<void> reserve();
  /// To be called after `reserve`.
  base::result<cluster_snapshot> take();

private:
  using time_point = std::chrono::steady_clock::time_point;
  struct candidate;

  time_point now() const;
  bool wait_until(time_point deadline, const std::function<bool()>& holds);
  /// Returns whether the record was changed before the deadline.
  bool put_record(std::optional<std::string> value, std::uint64_t expected,
                  time_point deadline);
  std::string record_value(bool paused) const;
  /// Returns the rows if no shard committed an entry while they were taken.
  std::shared_ptr<candidate> try_cut(time_point deadline);
  std::shared_ptr<candidate> cut_during_pause(std::chrono::milliseconds& took);

  node& node_;
  std::function<bool()> wait_;
  bool reserved_ = false;
  bool given_up_ = false;
  /// Why the last attempt failed.
  std::string obstacle_ = "this node was too busy";
};

} // namespace troupe::actors
