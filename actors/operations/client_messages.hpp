#pragma once
// Messages that a connected client is to have still.

#include "actors/queries/shard_query.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {

class node;

enum class open_messages : std::uint8_t {
  queued,    ///< wait for the client to acknowledge others
  in_flight, ///< were sent and are not acknowledged
};

/// The oldest first, without the first `skip`. Waits for a reactor.
/// @param tenant  see `with_client`.
/// @returns nullopt: the client is not connected to this node.
std::optional<std::vector<open_message>>
messages_of(node& of, const std::string& client_id, open_messages which,
            std::size_t skip, std::size_t most, const std::string& tenant = {});

} // namespace troupe::actors
