#pragma once
// Waits until this node's replica of a shard has caught up.

#include "shard/command.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

namespace troupe::actors {

class node;
struct shared_state;

/// Waits briefly until the local rows of the shard show what this node's
/// clients have been told. Not on a reactor.
void await_local_rows(shared_state& of, std::uint16_t index);

/// Calls `then` on a reactor when this node has applied everything that was
/// committed to the topic's shard before. Without a quorum it is not called.
void when_shard_is_current(node& of, std::string_view topic,
                           std::function<void()> then);

/// The commands for each shard; a shard may be listed without any.
using commands_by_shard = std::map<std::uint16_t, std::vector<shard::command>>;

/// Proposes the commands, and waits until this node has applied them and all
/// that their shards committed before. Not on a reactor.
/// @returns false if that did not happen in time; it may still happen later.
bool apply_and_wait(node& of, commands_by_shard commands);

} // namespace troupe::actors
