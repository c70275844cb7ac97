#pragma once
// Keeps a resumed session from getting a message at QoS 0 a second time.

#include "protocol/message.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace troupe::actors {

/// No cursor records what was sent at QoS 0. In a cluster, a resumed session
/// therefore skips the copies that its previous node may have delivered. Not
/// thread-safe.
class resume_guard {
public:
  /// The time of a message is that of its publisher's node.
  static constexpr std::chrono::seconds clock_difference_max{10};

  /// The session has resumed, and this node's feed of the shard may lag.
  void await(std::uint16_t shard, protocol::time_point now) {
    lagging_.push_back(shard);
    doubted_until_ = now + clock_difference_max;
  }
  /// The feed has delivered all messages from before the resume.
  void caught_up(std::uint16_t shard) {
    std::erase(lagging_, shard);
    if (lagging_.empty())
      lagging_.shrink_to_fit();
  }
  bool is_waiting() const noexcept { return !lagging_.empty(); }
  bool awaits(std::uint16_t shard) const noexcept {
    return std::find(lagging_.begin(), lagging_.end(), shard) != lagging_.end();
  }
  /// Whether an earlier leader may have relayed the message before the resume.
  bool may_have_had(const protocol::message& repeated) const noexcept {
    return repeated.received_at() < doubted_until_;
  }

  /// See `session_record::owner_lost_at`.
  void set_owner_lost_at(protocol::time_point at) noexcept {
    owner_lost_at_ = at;
  }
  /// Whether an earlier connection may have sent it without moving its cursor.
  bool may_have_sent(const protocol::message& stored) const noexcept {
    return stored.received_at() < owner_lost_at_;
  }

private:
  std::vector<std::uint16_t> lagging_;
  protocol::time_point doubted_until_ = protocol::time_point::min();
  protocol::time_point owner_lost_at_ = protocol::time_point::min();
};

} // namespace troupe::actors
