#include "actors/shards/departed_clients.hpp"

#include "actors/clients/session/session.hpp"
#include "actors/shards/reactor.hpp"
#include "shard/rules.hpp"

#include <boost/unordered/unordered_flat_set.hpp>

namespace troupe::actors {

namespace {

/// Any fence closes a former owner, which then has no time to move a cursor.
/// With the planted fault, only that of the session's own shard does.
bool ignores_fence(reactor& home, client_ref fenced, std::uint16_t number) {
  if (shard::holds(shard::rule::cursors_need_epochs))
    return false;
  const auto* const its = home.clients().session_of(fenced);
  return its != nullptr && home.shard_of(its->client_id()) != number;
}

} // namespace

void departed_clients::close(client_ref fenced) {
  auto* const home = access_.here().shared().reactors.at(fenced.reactor).get();
  home->post([home, fenced, number = access_.number()] {
    if (ignores_fence(*home, fenced, number))
      return;
    home->clients().send(fenced, kick{protocol::reason_code::session_taken_over,
                                      false, "taken over on another node"});
    // The connection has ended before the next task, so it publishes no more.
    home->post([home, fenced, number] {
      home->outboxes().for_shard(number).departures.push_back({fenced});
    });
  });
}

void departed_clients::sweep() {
  if (waiting_.empty())
    return;
  boost::unordered_flat_set<std::uint64_t> publishing;
  const auto note = [&](client_ref who) {
    publishing.insert(shard::connection_number(who));
  };
  proposer_.for_each_publisher(note);
  publisher_.for_each_publisher(note);
  std::erase_if(waiting_, [&](const departure& left) {
    if (publishing.contains(shard::connection_number(left.who)))
      return false;
    proposer_.end_fence(left.who);
    if (left.shards_left != nullptr && --*left.shards_left == 0)
      access_.here().outboxes().to_shard(left.session_shard,
                                         shard::settled_command{left.who});
    return true;
  });
}

} // namespace troupe::actors
