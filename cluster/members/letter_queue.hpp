#pragma once
// The peer messages of one reactor, until they are sent.

#include "cluster/links/hub.hpp"

#include <cstddef>
#include <utility>
#include <vector>

namespace troupe::cluster::members {

/// Lets messages that nobody waits for share the packet of a later one. Not
/// thread-safe.
class letter_queue {
public:
  /// Larger messages take the bulk channel, so that small ones never wait.
  static constexpr std::size_t small_bytes = std::size_t{64} << 10;

  static links::lane lane_for(std::size_t bytes) noexcept {
    return bytes <= small_bytes ? links::lane::consensus : links::lane::bulk;
  }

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
};

} // namespace troupe::cluster::members
