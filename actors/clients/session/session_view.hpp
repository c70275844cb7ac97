#pragma once
// The facts about a session that its parts borrow.

#include "shard/command.hpp"

#include <cstdint>
#include <string>

namespace troupe::actors {

class catch_up;
class client_link;
class client_reactor;
class subscriptions;

/// Is valid for one call, so the parts of an idle session store none of it.
struct session_view {
  client_reactor& on;
  client_link& client;
  subscriptions& filters;
  const std::string& client_id;
  shard::client_ref self;
  std::uint64_t epoch;
  bool is_durable;
  bool is_bridge;                    ///< of another broker, before MQTT 5.0
  const catch_up* backlog = nullptr; ///< null: no shard stores anything for it
};

} // namespace troupe::actors
