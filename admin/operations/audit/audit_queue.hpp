#pragma once
// The entries of this node that shard 0 has not stored yet.

#include "shard/audit/audit_records.hpp"

#include <deque>
#include <functional>
#include <map>

namespace troupe::admin {

/// It sends the entries in order, and the next ones only when all that it has
/// sent are stored, as `shard::audit_mark` demands. Not thread-safe.
class audit_queue {
public:
  // In bytes. A flood therefore takes no room from another chain's changes.
  static constexpr std::size_t chain_max = std::size_t{64} << 20;
  static constexpr std::size_t frequent_max = std::size_t{256} << 20;

  /// @param ticket  ascends, and is not 0.
  /// @returns false if there is no room.
  bool add(shard::audit_item&& item, std::uint64_t ticket);
  /// Puts earlier entries, in any order, before all others. Nothing is sent
  /// yet.
  void add_earlier(std::vector<shard::audit_item> earlier);
  /// Removes the first entries while they are stored.
  void confirm(const std::function<bool(const shard::audit_item&)>& is_stored);
  /// Each batch fits into a record. There are none while it `is_sending`.
  std::vector<std::vector<shard::audit_item>> take_batches();
  void send_again() noexcept { sent_ = 0; }

  bool is_sending() const noexcept { return sent_ != 0; }
  /// Whether the earlier entries, and all up to this ticket, have left.
  bool has_passed(std::uint64_t ticket) const noexcept {
    return waiting_.empty() || waiting_.front().ticket > ticket;
  }
  std::size_t size() const noexcept { return waiting_.size(); }
  /// They are valid until the next change.
  std::vector<const shard::audit_item*> items() const;

private:
  struct waiting_item {
    shard::audit_item item;
    std::uint64_t ticket = 0; ///< 0: an earlier one, whose bytes do not count
  };

  std::deque<waiting_item> waiting_;
  std::size_t sent_ = 0; ///< of the first entries
  std::map<std::string, std::size_t> bytes_by_chain_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::admin
