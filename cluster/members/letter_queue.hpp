#pragma once
// The peer messages of one reactor, until they are sent.

#include "cluster/links/hub.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <vector>

namespace troupe::cluster::members {

/// Chooses the channel of Raft's messages, and lets messages that nobody waits
/// for share the packet of a later one. The caller supplies the time. Not
/// thread-safe.
class letter_queue {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// Larger messages take the bulk channel, so that small ones never wait.
  static constexpr std::size_t small_bytes = std::size_t{64} << 10;
  /// After a large append, those of the same log follow it for this long. One
  /// that overtook it would be rejected, and both would be sent again.
  static constexpr std::chrono::milliseconds bulk_duration{500};

  static links::lane lane_for(std::size_t bytes) noexcept {
    return bytes <= small_bytes ? links::lane::consensus : links::lane::bulk;
  }
  links::lane lane_for_append(links::node_id to, std::uint16_t channel,
                              std::size_t bytes, time_point now);

  /// @param may_wait  it leaves with the next other message on its connection,
  ///                  or with `take_all`.
  void add(links::letter&& letter, bool may_wait = false);
  /// Moves the messages that are due to `out`, in their order.
  void take_due(std::vector<links::letter>& out);
  void take_all(std::vector<links::letter>& out);

private:
  using connection = std::pair<links::node_id, links::lane>;

  std::vector<links::letter> letters_;
  std::vector<connection> due_;
  std::map<std::pair<links::node_id, std::uint16_t>, time_point> bulk_until_;
};

} // namespace troupe::cluster::members
