#pragma once
// The rows of all shards of a cluster at one instant, for a backup (ADR 22).

#include "actors/backup/backup_messages.hpp"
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

class shard_actor;
struct shared_state;

/// A replica does not deliver the rows that it has captured. Another cut may
/// succeed.
class backup_source_lost : public storage::storage_error {
public:
  using storage::storage_error::storage_error;
};

/// The committed state of the cluster at one instant. It can be read until its
/// `backup_cut` ends or takes another one.
struct cluster_snapshot {
  /// One cursor for each `row_family`, over all shards. They must be read in
  /// this order. Moving one blocks, and may throw `backup_source_lost`.
  std::vector<std::unique_ptr<storage::row_cursor>> families;
  std::uint64_t bytes = 0; ///< an estimate of the rows' size on the disks
  /// The longest time for which an attempt paused the cluster.
  std::chrono::milliseconds pause{0};
  unsigned attempts = 0;
};

/// Takes a `cluster_snapshot` from one replica of each shard: this node's, or
/// else the leader's. The methods block, so they must not be called on a
/// reactor.
class backup_cut {
public:
  /// The metadata record that names the node which makes a backup.
  static constexpr std::string_view record_key = "backup/running";
  /// A node resumes by itself after this time, whatever the backup's node does.
  /// The timing wheel adds up to one tick, which is 100 ms by default.
  static constexpr std::chrono::milliseconds pause_max{800};
  static constexpr unsigned attempts_max = 5;
  /// A replica that sends no rows for this long counts as lost.
  static constexpr std::chrono::seconds source_timeout{15};

  /// Makes this node pause whenever a backup on any node asks for that.
  static void follow_pauses(shared_state& shared);
  /// The incarnation that makes a backup, unless `witness` knows that it has
  /// ended. On the reactor of `witness`.
  static std::optional<shard::node_life> running_on(shard_actor& witness);

  /// @param wait  lets about a millisecond pass, and returns false if the
  ///              backup is to be given up.
  backup_cut(shared_state& local, std::function<bool()> wait);
  /// Frees the captured rows, and lets other nodes make backups again.
  ~backup_cut();
  backup_cut(const backup_cut&) = delete;
  backup_cut& operator=(const backup_cut&) = delete;

  /// Reserves the cluster for this backup. It fails without a majority, and
  /// while another node makes a backup.
  base::result<void> reserve();
  /// To be called after `reserve`.
  base::result<cluster_snapshot> take();
  /// How much of `cluster_snapshot::bytes` has been fetched.
  std::uint64_t bytes_fetched() const noexcept;

private:
  using time_point = std::chrono::steady_clock::time_point;

  time_point now() const;
  bool wait_until(time_point deadline, const std::function<bool()>& holds);
  /// Returns whether the record was changed before the deadline.
  bool put_record(std::optional<std::string> value, std::uint64_t expected,
                  time_point deadline);
  std::string record_value(bool paused) const;
  /// Names a shard and the node that supplies its rows, for messages.
  std::string name_source(std::size_t number) const;
  void choose_sources();
  /// Sends a request to the source of each shard. After a failure, `obstacle_`
  /// has the reason.
  /// @returns the sum of `backup_reply::bytes`.
  std::optional<std::uint64_t> ask_all(backup_step step, time_point deadline);
  /// Returns whether no shard committed an entry while all were captured.
  bool try_cut(time_point deadline);
  bool cut_during_pause(std::chrono::milliseconds& took);
  /// @throws backup_source_lost
  backup_reply fetch(std::uint16_t number, std::uint8_t family,
                     const std::string& first_key);

  shared_state& node_;
  std::function<bool()> wait_;
  bool reserved_ = false;
  bool given_up_ = false;
  unsigned attempts_ = 0;              ///< of all calls of `take`
  std::vector<std::uint32_t> sources_; ///< a node for each shard; 0: none
  std::vector<std::uint64_t> fetched_; ///< bytes, by shard
  /// Why the last attempt failed.
  std::string obstacle_ = "this node was too busy";
};

} // namespace troupe::actors
