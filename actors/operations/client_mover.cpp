#include "actors/operations/client_mover.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// A node with more connections that wait for CONNACK cannot keep up.
constexpr std::uint64_t pending_logins_max = 2'000;

/// Visits each slot at most once, beginning at `slot`, which is advanced.
std::uint64_t redirect_clients(reactor& on, std::size_t& slot,
                               std::uint64_t wanted, bool force) {
  std::uint64_t asked = 0;
  const auto visit = [&](connection& client) {
    if (client.its_session() == nullptr || is_inside(client.scope()))
      return;
    asked += client.is_leaving() ? 0U : 1U;
    if (force || !client.is_leaving())
      on.clients().send(client.self(), redirection{force});
  };
  const auto first = slot;
  do
    slot = on.clients().for_each_connection(slot, 1, visit) ? slot + 1 : 0;
  while (asked < wanted && slot != first);
  return asked;
}

} // namespace

client_mover::client_mover(shared_state& node)
  : node_(node),
    next_slot_(node.reactors.size()) {}

std::uint64_t client_mover::move(std::uint64_t count, bool force) {
  const auto reactors = next_slot_.size();
  std::uint64_t asked = 0;
  // Each reactor gives an equal share. The second round takes the shares of
  // those that have run out of clients from the others.
  for (std::size_t i = 0; i < 2 * reactors && asked < count; ++i) {
    const auto sharing = i < reactors ? reactors - i : 1;
    const auto share = (count - asked + sharing - 1) / sharing;
    run_on(node_, next_reactor_, [&](reactor& on) noexcept {
      asked += redirect_clients(on, next_slot_[next_reactor_], share, force);
    });
    // The connections handle their mail before the next task.
    run_on(node_, next_reactor_, [](reactor&) {});
    next_reactor_ = (next_reactor_ + 1) % reactors;
  }
  return asked;
}

void client_mover::flush_releases() const {
  // A reactor must not go on after it has lost a batch of commands.
  for (std::size_t i = 0; i < node_.reactors.size(); ++i)
    run_on(node_, i, [](reactor& on) noexcept { on.outboxes().send(); });
}

std::uint64_t client_mover::clients() const {
  return gauge_total(node_.reactors, &metrics::sessions);
}

bool client_mover::overloaded() const {
  return node_.memory_high.load()
         || gauge_total(node_.reactors, &metrics::overload_level)
              >= static_cast<std::uint64_t>(overload_level::slowing)
         || gauge_total(node_.reactors, &metrics::connections)
              > clients() + pending_logins_max;
}

} // namespace troupe::actors
