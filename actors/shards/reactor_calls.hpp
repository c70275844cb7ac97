#pragma once
// Runs code on reactors and waits for it. No function here is for a reactor.

#include "actors/routing/shard_requests.hpp"

#include <cstddef>
#include <functional>

namespace troupe::actors {

struct shared_state;
class reactor;

/// Waits without a limit, so `f` may use the caller's variables. An exception
/// of `f` is passed on.
void run_on(shared_state& node, std::size_t index,
            const std::function<void(reactor&)>& f);
/// The same on all reactors at once. An exception ends only that call of `f`
/// and is dropped, so that a shutdown goes on.
void run_on_all(shared_state& node, const std::function<void(reactor&)>& f);

} // namespace troupe::actors
