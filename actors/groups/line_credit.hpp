#pragma once
// What a node tells a shard about one line of a shared group's messages.

#include "shard/command.hpp"

#include <chrono>
#include <optional>

namespace troupe::actors {

/// Keeps a node's prefetch small and recallable (ADR 63). The limit grows while
/// members are idle. A line that has waited is closed, so that no lease is on
/// its way when the shard recalls the line. The caller supplies the time. Not
/// thread-safe.
class line_credit {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A line whose first message has waited this long is closed, and is offered
  /// back after each further period.
  static constexpr std::chrono::milliseconds period{500};

  struct facts {
    std::size_t waiting = 0; ///< messages in the line
    time_point first_came{}; ///< if any waits
    bool is_large = false;   ///< The line has its share of the memory.
    bool has_idle = false;   ///< A member has an empty queue, or none is left.
    bool has_room = false;   ///< A member could take a message.
    bool has_prompt = false; ///< see `member_load::is_prompt`
  };

  void note_arrival(const shard::lease_terms& terms) noexcept;
  /// A member has got a message.
  void note_taken() noexcept { ++taken_; }
  /// @param number  for an offer to return the line; new at each call, not 0.
  /// @returns a command without the names of the group and the member.
  std::optional<shard::group_credit_command>
  decide(const facts& line, std::uint32_t number, time_point now);
  /// Whether the line has to be returned for a recall with this number.
  bool accepts_recall(std::uint32_t number, time_point now) noexcept;
  /// Whether the shard may wait for a command of this line.
  bool is_owing() const noexcept { return is_closed_ || may_grow(); }

private:
  std::optional<shard::group_credit_command> report_prompt(const facts& line,
                                                           time_point now);
  bool may_grow() const noexcept { return is_pressed_ && !has_grown_; }
  std::optional<shard::group_credit_command>
  decide_closed(const facts& line, std::uint32_t number, time_point now);

  std::uint32_t limit_ = 0; ///< as of the last message
  std::uint32_t taken_ = 0; ///< since `decided_at_`
  std::uint32_t offer_ = 0; ///< the number of the open offer, or 0
  bool is_pressed_ = false;
  bool has_grown_ = false; ///< More than `limit_` was asked for.
  bool is_closed_ = false;
  time_point decided_at_{};  ///< when the line was last closed or reviewed
  time_point rests_until_{}; ///< after a recall
  time_point next_report_{}; ///< of a prompt member
};

} // namespace troupe::actors
