#include "actors/operations/one_client.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/node.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "actors/shards/shard_actor.hpp"

#include <optional>
#include <utility>

namespace troupe::actors {

namespace {

/// A reactor looks at so many connections in one iteration.
constexpr std::size_t searched_at_once = 2'048;

/// Asks the shard who owns a session, unless a search costs less.
/// @returns nullopt if the connections have to be searched.
std::optional<shard::client_ref> ask_for_owner(shared_state& of,
                                               const std::string& client_id) {
  constexpr std::chrono::milliseconds timeout{150};
  if (gauge_total(of.reactors, &metrics::sessions) <= searched_at_once
      || of.cut_off.load() || of.layout.is_splitting())
    return std::nullopt;
  const auto found = shard_queries{of, {freshness::recent, timeout}}.ask(
    shard::shard_of(client_id, of.shard_count()), session_query{client_id});
  if (!found)
    return std::nullopt;
  return found->owner.life == of.options.life ? found->owner
                                              : shard::client_ref{};
}

} // namespace

shard::client_ref find_client(shared_state& of, const std::string& client_id) {
  const auto shard = shard::shard_of(client_id, of.shard_count());
  shard::client_ref who;
  run_on(of, shard % of.reactors.size(),
         [&](reactor&) { who = of.shard_actors[shard]->owner_of(client_id); });
  // During a split, the owner may be on its way between two shards.
  if (!of.clustered() && !of.layout.is_splitting())
    return who;
  const auto is_client = [&](const connection* x) {
    return x != nullptr && x->its_session() != nullptr
           && x->its_session()->client_id() == client_id;
  };
  // A replica only gives a hint: this node may have none, it may lag, and a
  // session's row leaves the memory when the disk has it.
  const auto owner = who ? std::nullopt : ask_for_owner(of, client_id);
  who = owner.value_or(who);
  if (who)
    run_on(of, who.reactor, [&](reactor& on) {
      if (!is_client(on.clients().connection_of(who)))
        who = {};
    });
  if (owner)
    return who;
  const auto look = [&](const connection& x) {
    if (is_client(&x))
      who = x.self();
  };
  for (std::size_t i = 0; i < of.reactors.size(); ++i) {
    bool more = !who;
    for (std::size_t from = 0; more; from += searched_at_once)
      run_on(of, i, [&](reactor& on) {
        more = on.clients().for_each_connection(from, searched_at_once, look)
               && !who;
      });
  }
  return who;
}

bool with_client(node& of, const std::string& client_id,
                 const std::string& tenant,
                 const std::function<void(connection&, session&)>& f) {
  auto& shared = of.shared();
  const auto who = find_client(shared, client_id);
  bool found = false;
  if (who)
    run_on(shared, who.reactor, [&](reactor& on) {
      auto* x = on.clients().connection_of(who);
      found = x != nullptr && x->its_session() != nullptr
              && (tenant.empty() || x->tenant_name() == tenant);
      if (found)
        f(*x, *x->its_session());
    });
  return found;
}

} // namespace troupe::actors
