#pragma once
// What a node tells a shard about one line of a shared group's messages.

#include "shard/command.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

namespace troupe::actors {

/// Gives a node as much ahead as its members can use (ADR 63). A line that has
/// waited is closed until the members have worked it off. Without a hash, it is
/// offered back only if they are silent, because a recall changes the order.
/// The caller supplies the time. Not thread-safe.
class line_credit {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A line whose first message has waited this long is closed.
  static constexpr std::chrono::milliseconds period{500};
  /// Members that acknowledge nothing for this long have stopped.
  static constexpr std::chrono::milliseconds silence{1'500};

  struct facts {
    std::size_t waiting = 0; ///< messages in the line
    time_point first_came{}; ///< if any waits
    bool is_large = false;   ///< The line has its share of the memory.
    bool has_idle = false;   ///< A member has an empty queue, or none is left.
    bool has_prompt = false; ///< see `member_load::is_prompt`
    bool is_hashed = false;  ///< Its shard keeps the order after a recall.
    bool is_stalled = false; ///< It has members, and all have stalled.
    // Sums of the members' `member_load`:
    std::size_t wanted = 0;
    std::size_t queued = 0;
    std::uint64_t acknowledged = 0;
  };

  void note_arrival(const shard::lease_terms& terms) noexcept;
  /// A member has got a message.
  void note_taken() noexcept { ++taken_; }
  /// @param number  for an offer to return the line; new at each call, not 0.
  /// @returns a command without the names of the group and the member.
  std::optional<shard::group_credit_command>
  decide(const facts& line, std::uint32_t number, time_point now);
  /// All members have stalled, and one has unsent messages of this line.
  /// @param is_overdue  these are offered back, together with the line.
  std::optional<shard::group_credit_command> stall(bool is_overdue,
                                                   std::uint32_t number);
  /// Whether the line has to be returned for a recall with this number.
  bool accepts_recall(std::uint32_t number) const noexcept;
  /// Whether the shard may wait for a command of this line.
  bool is_owing() const noexcept { return is_closed_ || may_grow(); }

private:
  bool may_grow() const noexcept { return is_pressed_ && !has_grown_; }
  /// Acknowledgements in the last second in which there were any.
  std::size_t pace() const noexcept { return std::max(acks_, earlier_acks_); }
  shard::group_credit_command close();
  void note_acks(std::uint64_t total, time_point now) noexcept;
  std::optional<shard::group_credit_command> grow(const facts& line,
                                                  time_point now);
  std::optional<shard::group_credit_command> reopen(const facts& line,
                                                    time_point now);
  std::optional<shard::group_credit_command>
  offer_back(const facts& line, std::uint32_t number, time_point now);

  std::uint32_t limit_ = 0; ///< as of the last message
  std::uint32_t offer_ = 0; ///< the number of the open offer, or 0
  bool is_pressed_ = false;
  bool has_grown_ = false; ///< More than `limit_` was asked for.
  bool is_closed_ = false;
  std::size_t taken_ = 0; ///< since the line was closed
  /// The members' queues when a closed line ended, less what they have done.
  std::optional<std::size_t> ahead_;
  std::uint64_t acknowledged_ = ~std::uint64_t{0}; ///< as in the last `facts`
  std::size_t acks_ = 0;                           ///< since `second_began_`
  std::size_t earlier_acks_ = 0;
  time_point second_began_{};
  time_point acked_at_{};
  time_point idle_since_ = time_point::max(); ///< without a new message
  time_point next_offer_{};
  time_point next_report_{}; ///< of a prompt member
};

} // namespace troupe::actors
