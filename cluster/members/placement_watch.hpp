#pragma once
// One reactor's copy of the placement.

#include "actors/routing/metadata/record_board.hpp"
#include "cluster/members/placement.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::cluster::members {

/// A node's metadata can be outdated, above all after a restart. Whoever
/// changes a shard's members or deletes a replica therefore first checks that
/// the copy is current. The class belongs to one reactor and never blocks.
class placement_watch {
public:
  /// Identifies a check. 0 is none.
  using ticket = std::uint64_t;

  placement_watch(actors::record_board& records, std::size_t shard_count)
    : records_(records),
      shard_count_(shard_count) {}

  /// After a split.
  void set_shard_count(std::size_t count) {
    shard_count_ = count;
    fit();
  }
  /// Reads the record, and sends what is pending. Call it on each tick.
  void refresh();

  /// Whether the cluster has a placement, even one that cannot be read.
  bool exists() const noexcept { return revision_ != 0; }
  /// Null if there is no placement, or if it cannot be read.
  const placement* current() const noexcept {
    return current_ ? &*current_ : nullptr;
  }
  std::uint64_t revision() const noexcept { return revision_; }

  ticket begin_check();
  /// Whether the copy has every change that was committed before `begin_check`
  /// returned the ticket.
  bool is_checked(ticket check) const noexcept;

  /// Replaces the record, unless it has changed since `refresh`.
  /// @returns false if an earlier write is still on its way.
  bool replace(const placement& next);
  /// Records that a shard has the members which that revision asks for.
  void finish_move(std::uint16_t shard_index, std::uint64_t revision);

private:
  /// The answers of the metadata store arrive on another reactor.
  struct answers {
    std::atomic<bool> is_checking{false};
    std::atomic<bool> is_writing{false};
    std::atomic<ticket> checked{0};
    std::atomic<std::uint64_t> newest_revision{0};
  };

  void send_check();
  void fit();

  actors::record_board& records_;
  std::size_t shard_count_;
  std::optional<placement> current_;
  std::uint64_t revision_ = 0;
  ticket requested_ = 0;
  std::vector<std::uint16_t> finished_; ///< as of `revision_`
  std::shared_ptr<answers> answers_ = std::make_shared<answers>();
};

} // namespace troupe::cluster::members
