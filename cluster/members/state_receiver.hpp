#pragma once
// Takes the rows of a shard that another node sends.

#include "actors/shards/shard_actor.hpp"
#include "cluster/members/state_sender.hpp"
#include "cluster/raft/member_log.hpp"
#include "storage/row_files.hpp"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cluster::members {

/// When all rows are there, they take the place of the shard's, and its log
/// goes on behind them. Until then they wait in memory, and in files beside the
/// state database if there are many.
class state_receiver {
public:
  /// @param memory  bytes of rows that may wait there.
  state_receiver(shard_place& at, cluster::member_log& log,
                 actors::shard_actor& shard, std::size_t memory)
    : at_(at),
      log_(log),
      shard_(shard),
      memory_(memory) {}
  ~state_receiver() { end(); }
  state_receiver(const state_receiver&) = delete;
  state_receiver& operator=(const state_receiver&) = delete;

  /// @throws cluster::record_error
  void take(shard::node_id from, state_part x);
  /// About ten times a second.
  void tick();
  /// The bytes of rows of the current or last snapshot that have arrived.
  std::uint64_t bytes_received() const noexcept { return bytes_received_; }

private:
  struct arrived_rows {
    std::vector<storage::row> few;
    std::unique_ptr<storage::row_files> many; ///< null: `few` has all
  };
  struct arrival {
    shard::node_id from = shard::node_id::none;
    std::uint64_t transfer = 0;
    std::uint32_t parts = 0;  ///< taken
    std::uint64_t number = 0; ///< counts arrivals
    shard::log_start start;
    std::string start_row; ///< to be written among the others; empty: it was
    std::shared_ptr<arrived_rows> rows;
    std::size_t size = 0; ///< of the parts, in bytes
    /// The rows of the parts that wait for the next write. The sender's window
    /// limits them, because they are not confirmed yet.
    std::vector<storage::row> unwritten;
    std::chrono::steady_clock::time_point heard;
    std::uint32_t confirmed = 0; ///< parts
    /// When the last confirmation was repeated, because the disk is busy.
    std::chrono::steady_clock::time_point repeated;
    bool has_last = false;      ///< the last part has arrived
    std::uint64_t sequence = 0; ///< of the snapshot's last message
    std::uint64_t cut = 0;      ///< its `split_record::sequence`
    bool writes = false;        ///< some parts are on their way to a file
    bool installs = false;      ///< all parts are stored
    bool awaits_log = false;    ///< see `has_noted_missed_cut`
    std::uint16_t shards = 0;   ///< of its split
  };

  void take_rows(shard::node_id from, const state_part& x);
  bool begin(shard::node_id from, const state_part& x);
  std::vector<storage::row> read(const state_part& x);
  void write();
  /// Confirms the first `parts` parts, or installs the snapshot after the last.
  void go_on(std::uint32_t parts);
  /// Returns false until the log has stored what this snapshot leaves out.
  bool has_noted_missed_cut();
  void install();
  void answer(state_answer::what is, std::uint64_t number);
  void give_up();
  /// Files are closed where they were opened: a reactor has others.
  void end();

  shard_place& at_;
  cluster::member_log& log_;
  actors::shard_actor& shard_;
  std::size_t memory_;
  std::optional<arrival> now_;
  std::uint64_t arrivals_ = 0;
  std::size_t decompressing_ = 0; ///< parts, which later ones must not pass
  std::uint64_t bytes_received_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace troupe::cluster::members
