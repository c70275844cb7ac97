#include "actors/operations/session_walk.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/answer_box.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/reactor.hpp"

#include <algorithm>
#include <chrono>
#include <exception>

namespace troupe::actors {

void in_turns(reactor& on, const std::function<bool()>& step) {
  const answer_box<std::exception_ptr> done;
  std::function<void()> turn = [&, done] {
    try {
      if (step())
        on.post(turn);
      else
        done.fill(0, nullptr);
    } catch (...) {
      done.fill(0, std::current_exception());
    }
  };
  // Sockets first: what came while the reactor was woken has waited already.
  on.post([&] { on.post(turn); });
  if (const auto failure = done.wait_one(on.shared()))
    std::rethrow_exception(failure);
}

void walk_connected(shared_state& node, const std::string& tenant,
                    const std::function<std::size_t(const session&)>& visit) {
  constexpr std::size_t step_work = 2'048; // slots and subscriptions
  // Steps grow with the time taken, so that a node with long iterations still
  // answers another node in time.
  constexpr std::chrono::milliseconds growth{100};
  constexpr std::int64_t scale_max = 8;
  const auto began = std::chrono::steady_clock::now();
  for (const auto& on : node.reactors) {
    std::size_t slot = 0;
    in_turns(*on, [&] {
      const auto scale =
        1 + (std::chrono::steady_clock::now() - began) / growth;
      const auto work_max =
        step_work * static_cast<std::size_t>(std::min(scale, scale_max));
      std::size_t work = 0;
      const auto look = [&](const connection& client) {
        if (client.its_session() != nullptr
            && (tenant.empty() || client.tenant_name() == tenant))
          work += visit(*client.its_session());
      };
      for (; work < work_max; ++work)
        if (!on->clients().for_each_connection(slot++, 1, look))
          return false;
      return true;
    });
  }
}

base::result<bool> walk_offline(
  shared_state& node, sessions_query query,
  const std::function<bool(const session_page&, sessions_query&)>& take) {
  const shard_queries queries{node, {freshness::current_or_isolated}};
  const auto start = query.after;
  bool is_complete = true;
  for (std::size_t index = 0; index < node.shard_count(); ++index)
    for (query.after = start;;) {
      auto page = queries.ask(static_cast<std::uint16_t>(index), query);
      if (!page)
        return page.error();
      const bool goes_on = take(*page, query);
      if (page->next.empty())
        break;
      if (!goes_on) {
        is_complete = false;
        break;
      }
      query.after = std::move(page->next);
    }
  return is_complete;
}

} // namespace troupe::actors
