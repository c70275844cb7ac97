#pragma once
// How many more messages the members of a shared group are expected to take.

#include "shard/client_ref.hpp"

#include <cstddef>
#include <limits>
#include <vector>

namespace troupe::shard {

/// A node whose members have returned a message gets one new
/// message for each that they finish, and now and then one more. A backlog thus
/// flows at the members' pace instead of going back and forth through the log.
/// Only a leader acts on this, so it is neither stored nor equal on all
/// replicas.
class member_room {
public:
  static constexpr std::size_t unlimited =
    std::numeric_limits<std::size_t>::max();

  std::size_t of(node_life node) const noexcept;
  /// Whether enough room has gathered for a read of the backlog.
  /// @param leased  the messages that all members have.
  bool is_worth_filling(node_life node, std::size_t leased) const noexcept;

  void note_full(node_life node);
  void note_finished(node_life node);
  void note_given(node_life node) noexcept;
  /// Lowers the room of a node to `most`.
  void restrict_to(node_life node, std::size_t most);
  /// The node has a new member.
  void forget(node_life node);
  /// Time has passed. Members that finished nothing are tried without a limit,
  /// because they may have none of this shard's messages.
  void retry();

private:
  struct limit {
    node_life node;
    std::size_t room = 0;
    std::size_t finished = 0; ///< since the node was full
    bool is_active = false;   ///< it has finished one since `retry`
  };

  std::vector<limit> limits_;
};

} // namespace troupe::shard
