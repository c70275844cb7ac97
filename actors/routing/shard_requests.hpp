#pragma once
// Sends commands or reads to shards, and waits for their answers.

#include "actors/routing/answer_box.hpp"
#include "actors/routing/batch.hpp"

#include <functional>
#include <optional>
#include <vector>

namespace troupe::actors {

class routing_reactor;

/// Something that a reactor asks a shard, which answers as it does to a client.
/// The functions run on the reactor, possibly after the caller has left.
struct shard_request {
  std::size_t from = 0; ///< the index of the reactor
  /// Sends the commands or reads, with the given reference as their sender.
  std::function<void(routing_reactor&, client_ref)> begin;
  /// Returns true for an event that is not yet the answer. May be empty.
  std::function<bool(routing_reactor&, client_ref, client_event&)> go_on{};
  /// `go_on` is still called after the wait, so that nothing stays half done.
  bool outlasts_wait = false;
};

/// Sends all requests at once. Each answer is empty unless it came in time.
std::vector<std::optional<client_event>>
send_requests(routing_shared& node, std::vector<shard_request> requests,
              const wait_limit& limit);

} // namespace troupe::actors
