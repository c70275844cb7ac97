#pragma once
// Proposes commands, and learns that a shard has applied them.

#include "actors/routing/answer_box.hpp"
#include "shard/command.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

namespace troupe::actors {

class routing_reactor;
struct shared_state;
class node;
class reactor;

/// Has `who` get a retained page when the shard has applied all that `on` has
/// sent to it so far, and this node has heard of everything that the shard
/// committed before. Without a quorum no page comes. On the thread of `on`.
void send_barrier(routing_reactor& on, std::uint16_t shard,
                  shard::client_ref who);

/// Calls `then` on a reactor when a barrier of the topic's shard has passed.
void when_shard_is_current(node& of, std::string_view topic,
                           std::function<void()> then);

struct shard_proposal {
  /// The index of a reactor. The commands follow all that it has sent before.
  std::size_t from = 0;
  std::uint16_t shard = 0;
  std::vector<shard::command> commands{}; ///< may be empty
};

/// Proposes the commands, and waits for a barrier behind each proposal. Not on
/// a reactor. @returns false if the wait ended first; the commands may still be
/// applied later.
bool propose_and_wait(shared_state& node, std::vector<shard_proposal> proposals,
                      const wait_limit& limit);

/// The commands for each shard; a shard may be listed without any.
using commands_by_shard = std::map<std::uint16_t, std::vector<shard::command>>;

/// `propose_and_wait` for an operator's request: it has the timeout of
/// `operations`, and proposes nothing while the node reaches no majority.
bool apply_and_wait(node& of, commands_by_shard commands);

} // namespace troupe::actors
