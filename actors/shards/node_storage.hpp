#pragma once
// The databases of a node, and the way back from the disk to its shards.

#include "actors/options/node_options.hpp"
#include "actors/quotas/disk_status.hpp"
#include "actors/shards/early_flushes.hpp"
#include "actors/shards/replica_checksums.hpp"
#include "shard/log/local_log.hpp"
#include "shard/state/row_reads.hpp"
#include "shard/time_base.hpp"
#include "storage/encryption/encrypted_env.hpp"
#include "storage/log_store.hpp"
#include "storage/reader.hpp"
#include "storage/space_guard.hpp"
#include "storage/space_reclaimer.hpp"
#include "storage/state_store.hpp"

#include <array>
#include <atomic>
#include <exception>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

namespace troupe::actors {

struct shared_state;
class shard_actor;

/// Gives the file `format` the layout of a split. Blocks on the disk.
void note_split_in_format(const std::filesystem::path& directory,
                          const shard::split_record& split);

/// Opened before the reactors run, closed after them. It reads on the caller's
/// thread. Writes of shards go to its own threads, and the results to the
/// shards' reactors.
class node_storage final : public disk_status {
public:
  /// @throws storage::storage_error, cluster::record_error
  node_storage(const storage_options& options, const environment& world,
               std::size_t shards);

  storage::log_store& log() noexcept { return log_; }
  storage::state_store& state() noexcept { return state_; }
  const shard::time_base& times() const noexcept { return times_; }
  const shard::clock_at_start& clock() const noexcept { return clock_; }
  /// Other files for the databases must be written through this `Env` too.
  rocksdb::Env* env() const noexcept { return env_.get(); }

  /// Whether a cluster member had a replica of the shard when the databases
  /// were opened. Before `start`.
  bool stores_replica(std::uint16_t shard) const;
  /// Whether the shards of a split are open here, or about to be. Rows from
  /// before it must not be installed then. Any thread.
  bool is_split() const noexcept { return is_split_.load(); }
  void note_split() noexcept { is_split_.store(true); }
  /// Whether those shards have all begun. Any thread.
  bool has_split_shards() const noexcept { return has_split_shards_.load(); }
  void note_split_shards() noexcept { has_split_shards_.store(true); }
  /// Deletes the rows of a shard whose log is erased, and gives their disk
  /// space back. Then it calls `done`, on one of its threads. Any thread.
  void erase_rows(std::uint16_t shard, std::function<void()> done);

  /// @param shared  its shards are told how far they are on the disk.
  void start(shared_state& shared);
  /// How much room the disk has; `enough` before `start`.
  storage::space_level space() const noexcept {
    return space_ ? space_->level() : storage::space_level::enough;
  }
  std::uint64_t free_bytes() const noexcept {
    return space_ ? space_->free_bytes() : 0;
  }
  // Quotas follow the space of a quorum, or of a single node's disk. Any
  // thread.
  storage::space_level quota_space() const noexcept {
    return quota_space_.load();
  }
  /// The bytes that are free until that space counts as full.
  std::uint64_t quota_bytes() const noexcept;
  std::uint64_t limiting_free_bytes() const noexcept override;
  /// A cluster node calls this once a second.
  void set_cluster_space(std::uint64_t quorum_free,
                         std::uint64_t limiting_free);
  /// The filters of one shard that are over their quota, ascending.
  std::vector<std::uint32_t> full_filters(std::uint16_t shard) const;

  /// Sets by how many bytes the replica's backlog exceeds its leader's.
  void set_outdated_bytes(std::uint16_t shard, std::int64_t bytes) {
    outdated_bytes_.at(shard).store(bytes);
  }
  /// Whether the disk is full of messages that the other replicas have deleted,
  /// and has the room to learn that.
  bool recovers_by_catching_up() const noexcept;

  std::uint64_t total_bytes() const noexcept {
    return space_ ? space_->total_bytes() : 0;
  }
  /// Whether `storage_options::on_out_of_space` was called. Any thread.
  bool ran_out_of_space() const noexcept { return out_of_space_.load(); }
  bool is_behind(std::uint64_t limit,
                 shard::time_point now) const noexcept override;
  early_flushes& early() noexcept { return early_; }
  replica_checksums& checksums() noexcept { return checksums_; }
  /// Has `what` read on a thread of its own; the shard's actor gets the answer
  /// as `answered`, in the order of the questions but for those about cleaning.
  /// Any thread.
  void read(std::uint16_t shard, shard::disk_wants&& what);
  /// Has `what` run on a thread that may wait for the disk, and that shards do
  /// not wait for. It must not throw. Any thread.
  void run_later(std::function<void()> what);
  /// Within a function of `run_later`; see `reader::run_at_low_priority`.
  void run_at_low_priority(const std::function<void()>& what) {
    for_nodes_.run_at_low_priority(what);
  }
  /// Runs `what` on a thread that reads rows, other than the shard's own. It
  /// must be short, and must not throw.
  void run_soon(std::uint16_t shard, std::function<void()> what);
  /// Runs one step of a search, after the steps that wait already. The log
  /// waits for none of them. A step must examine few rows, and must not throw.
  /// Any thread.
  void run_search(std::function<void()> step);
  // See `storage::reader`. Any thread.
  std::uint64_t rows_examined_for_log() const noexcept;
  std::uint64_t rows_examined_beside_log() const noexcept;
  std::uint64_t reading_ns(std::uint16_t shard) const noexcept override;
  /// Ends the node, as the disk cannot be read or written. Any thread.
  void fail(std::string_view what) const;
  /// Likewise, but the node may repair itself if `cause` is damage.
  void fail(const std::string& what, const std::exception& cause) const;
  /// Whether `cause` is damage with which the node goes on, because it has
  /// peers.
  bool tolerates(const std::exception& cause) const;
  /// Notes that another replica has to lead the shard, because this one cannot
  /// read what it was asked for. Any thread.
  void set_unreadable(std::uint16_t shard, bool is_unreadable) {
    unreadable_.at(shard).store(is_unreadable);
  }
  bool is_unreadable(std::uint16_t shard) const {
    return unreadable_.at(shard).load() || is_stalled();
  }
  /// Whether a replica waits for rows that are damaged. It logs entries, but
  /// may apply none until the node is repaired. Any thread.
  bool is_stalled() const noexcept { return is_stalled_.load(); }
  /// Like `fail`, but a node whose disk is full may wait for space.
  void write_failed(std::string_view what);
  /// Memory of both databases: rows that are in no file yet, and caches. Any
  /// thread but reactors.
  std::uint64_t cache_bytes() const;
  /// Copies of both databases as of now, in a directory that does not exist
  /// yet, on the same file system. Any thread but reactors.
  /// @param add_others  puts other files there, before the copy counts as one.
  /// @throws storage::storage_error
  void backup(
    const std::filesystem::path& directory,
    const std::function<void(const std::filesystem::path&)>& add_others = {});

  /// A step of the work of its threads, if it has none (`environment::drive`).
  enum class work : std::uint8_t { log, state, read };
  static constexpr std::array all_work{work::log, work::state, work::read};
  /// Does some of it. @returns false: there was nothing to do.
  bool step(work which);

  /// Writes and syncs all that was handed over. After the reactors have ended.
  void stop();

private:
  bool enforces_quotas() const noexcept override;
  void told(std::span<const storage::appended> group);
  void check_clock();
  void space_changed(storage::space_level level, std::uint64_t free);
  void set_quota_space(storage::space_level level);
  void sweep_soon();
  void stored(std::uint16_t shard, std::uint64_t applied);
  void trim(std::uint16_t shard, std::uint64_t applied);
  std::vector<storage::reader*> all_readers();
  /// On the shard's reader, which the other readers help.
  void run_parts(std::uint16_t shard,
                 std::span<const std::function<void()>> parts);

  bool stepped_;
  bool trims_; ///< the log itself: nobody else needs it
  shared_state* shared_ = nullptr;
  replica_checksums checksums_{*this}; ///< outlives the threads below
  storage::encrypted_env env_;
  storage::log_store log_;
  storage::state_store state_;
  shard::clock_at_start clock_;
  shard::time_base times_;
  /// Each reads for some shards' logs, and helps the others with large reads.
  std::array<storage::reader, 3> readers_;
  storage::reader for_cleaning_;
  storage::reader for_searches_;
  storage::reader for_nodes_; ///< what other nodes need, and bring
  early_flushes early_;
  std::vector<std::atomic<std::int64_t>> outdated_bytes_; ///< by shard
  std::vector<std::atomic<bool>> unreadable_;             ///< by shard
  std::atomic<bool> is_stalled_{false};
  std::atomic<storage::space_level> quota_space_{storage::space_level::enough};
  // Until `set_cluster_space`, this node's own disk counts.
  std::atomic<bool> knows_cluster_space_{false};
  std::atomic<std::uint64_t> quorum_free_{0};
  std::atomic<std::uint64_t> limiting_free_{0};
  std::atomic<bool> out_of_space_{false};
  std::atomic<bool> is_split_{false};
  std::atomic<bool> has_split_shards_{false};
  std::atomic<bool> stopping_{false}; ///< cancels a compaction
  std::mutex trim_mutex_;
  bool hold_trims_ = false; ///< guarded by trim_mutex_: for a backup
  std::map<std::uint16_t, std::uint64_t> held_trims_; ///< likewise
  std::optional<storage::space_guard> space_;         ///< while it runs
  std::optional<storage::space_reclaimer> reclaimer_; ///< uses `space_`
};

} // namespace troupe::actors
