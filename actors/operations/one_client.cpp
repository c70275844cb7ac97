#include "actors/operations/one_client.hpp"

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/node.hpp"
#include "actors/shards/shard_actor.hpp"

#include <future>

namespace troupe::actors {

namespace {

void run_on(reactor& on, const std::function<void()>& f) {
  std::promise<void> done;
  on.post([&] {
    try {
      f();
      done.set_value();
    } catch (...) {
      done.set_exception(std::current_exception());
    }
  });
  done.get_future().get();
}

} // namespace

shard::client_ref find_client(shared_state& of, const std::string& client_id) {
  const auto shard = shard::shard_of(client_id, of.options.actors.shards);
  shard::client_ref who;
  run_on(*of.reactors[shard % of.reactors.size()],
         [&] { who = of.shard_actors[shard]->owner_of(client_id); });
  if (!of.clustered())
    return who;
  const auto is_client = [&](const connection* x) {
    return x != nullptr && x->its_session() != nullptr
           && x->its_session()->client_id() == client_id;
  };
  // A replica only gives a hint: this node may have none, it may lag, and a
  // session's row leaves the memory when the disk has it.
  if (who) {
    auto& on = *of.reactors[who.reactor];
    run_on(on, [&] {
      if (!is_client(on.clients().connection_of(who)))
        who = {};
    });
  }
  constexpr std::size_t at_once = 2'048;
  for (const auto& on : of.reactors) {
    bool more = !who;
    for (std::size_t from = 0; more; from += at_once)
      run_on(*on, [&] {
        more = on->clients().for_each_connection(from, at_once,
                                                 [&](const connection& x) {
                                                   if (is_client(&x))
                                                     who = x.self();
                                                 })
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
    run_on(*shared.reactors[who.reactor], [&] {
      auto* x = shared.reactors[who.reactor]->clients().connection_of(who);
      found = x != nullptr && x->its_session() != nullptr
              && (tenant.empty() || x->tenant_name() == tenant);
      if (found)
        f(*x, *x->its_session());
    });
  return found;
}

} // namespace troupe::actors
