#pragma once
// Waits until this node's feed of a shard has caught up.

#include "shard/command.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

namespace troupe::actors {

class node;

/// Calls `then` on a reactor when this node has heard of everything that was
/// committed to the topic's shard before. Without a quorum it is not called.
void when_shard_is_current(node& of, std::string_view topic,
                           std::function<void()> then);

/// The commands for each shard; a shard may be listed without any.
using commands_by_shard = std::map<std::uint16_t, std::vector<shard::command>>;

/// Proposes the commands, and waits until this node has heard of them and all
/// that their shards committed before. Not on a reactor.
/// @returns false if that did not happen in time; it may still happen later.
bool apply_and_wait(node& of, commands_by_shard commands);

} // namespace troupe::actors
