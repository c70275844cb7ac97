#pragma once
// Cancels, announces or erases the executions of one job, page by page.

#include "actors/devices/job_commands.hpp"

#include <string>
#include <vector>

namespace troupe::actors {

/// Its positions are only in memory. A sweep on another node begins again,
/// which at most repeats notifications. It blocks.
class job_sweep {
public:
  job_sweep(const device_shared& node, const device_store& store);

  /// Applies the action to the next few pages of these shards. A shard that
  /// has finished begins again.
  void advance(const devices::job& subject, devices::execution_action action,
               const std::vector<std::uint16_t>& shards, job_step& step);
  /// Until `restart`, leaves out the shard's queued executions unless their
  /// devices are online or in the `eager_roster`.
  void skip_offline(std::uint16_t shard);
  bool skips_offline(std::uint16_t shard) const {
    return positions_[shard].skips_offline;
  }
  /// Whether the last page of this shard was the end of its executions.
  bool has_finished(std::uint16_t shard) const {
    return positions_[shard].has_finished;
  }
  bool has_finished_all() const;
  void restart();

private:
  struct position {
    std::string after{};
    bool has_finished = false;
    bool skips_offline = false;
  };

  /// Reads a page of each shard, and moves their positions on. A shard without
  /// a further page is removed.
  std::vector<job_command> read_round(const devices::job& subject,
                                      devices::execution_action action,
                                      std::vector<std::uint16_t>& shards,
                                      job_step& step);
  /// Reads as many devices as fit into one command.
  base::result<device_page<std::string>> read_page(row_scan range,
                                                   job_step& step) const;

  const device_shared& node_;
  const device_store& store_;
  std::vector<position> positions_; ///< by shard
};

} // namespace troupe::actors
