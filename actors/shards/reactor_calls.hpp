#pragma once
// Runs code on reactors and waits for it. No function here is for a reactor.

#include "actors/routing/answer_box.hpp"
#include "actors/routing/batch.hpp"

#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

namespace troupe::actors {

class reactor;

/// Waits without a limit, so `f` may use the caller's variables. An exception
/// of `f` is passed on.
void run_on(shared_state& node, std::size_t index,
            const std::function<void(reactor&)>& f);
/// The same on all reactors at once. An exception ends only that call of `f`
/// and is dropped, so that a shutdown goes on.
void run_on_all(shared_state& node, const std::function<void(reactor&)>& f);

/// Something that a reactor asks a shard, which answers as it does to a client.
/// The functions run on the reactor, possibly after the caller has left.
struct shard_request {
  std::size_t from = 0; ///< the index of the reactor
  /// Sends the commands or reads, with the given reference as their sender.
  std::function<void(reactor&, client_ref)> begin;
  /// Returns true for an event that is not yet the answer. May be empty.
  std::function<bool(reactor&, client_ref, client_event&)> go_on{};
  /// `go_on` is still called after the wait, so that nothing stays half done.
  bool outlasts_wait = false;
};

/// Sends all requests at once. Each answer is empty unless it came in time.
std::vector<std::optional<client_event>>
send_requests(shared_state& node, std::vector<shard_request> requests,
              const wait_limit& limit);

} // namespace troupe::actors
