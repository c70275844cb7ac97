// Connected clients, and how busy they are.

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/operations/one_client.hpp"
#include "actors/operations/operations.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <algorithm>
#include <map>

namespace troupe::actors {

bool operations::disconnect(const std::string& client_id, bool discard) {
  const auto its = find_client(shared_, client_id);
  bool was_there = false;
  if (its)
    run_on(shared_, its.reactor, [&](reactor& on) {
      if (auto* x = on.clients().connection_of(its);
          x != nullptr && sees(x->tenant_name())) {
        was_there = true;
        on.clients().send(
          its, kick{protocol::reason_code::administrative_action, discard});
      }
    });
  if (!was_there)
    return false;
  // Its release is in its shard's mailbox before this question, and answered
  // when that is committed.
  apply(its.reactor, shard::shard_of(client_id, shared_.shard_count()));
  return true;
}

// ---- activity --------------------------------------------------------------

operations::activity_found operations::look(std::size_t most) {
  activity_found found;
  std::vector<double> seconds(shared_.reactors.size(), 0);
  // By reactor, so that nobody waits for another one.
  std::vector<activity_found> parts(shared_.reactors.size());
  run_on_all(shared_, [&](reactor& on) {
    auto& mine = on.watch_activity();
    auto& part = parts[on.index()];
    if (mine.sampled_at != std::chrono::steady_clock::time_point{}) {
      part.over = std::chrono::duration_cast<std::chrono::milliseconds>(
        on.now() - mine.sampled_at);
      seconds[on.index()] = std::chrono::duration<double>(part.over).count();
    }
    mine.sampled_at = on.now();
    part.topics_are_lower_bounds = mine.topics.missed() != 0;
    for (auto& x : mine.topics.take(most))
      if (seconds[on.index()] > 0)
        part.topics.push_back(
          {std::move(x.name),
           static_cast<double>(x.messages) / seconds[on.index()],
           static_cast<double>(x.bytes) / seconds[on.index()]});
  });
  const auto put = [most](std::vector<busy_client>& to, const busy_client& x,
                          auto value) {
    if (value(x) <= decltype(value(x)){}
        || (to.size() == most && value(to.back()) >= value(x)))
      return;
    const auto at = std::upper_bound(
      to.begin(), to.end(), x, [&](const busy_client& a, const busy_client& b) {
        return value(a) > value(b);
      });
    to.insert(at, x);
    if (to.size() > most)
      to.pop_back();
  };
  const auto put_all = [&](activity_found& to, const busy_client& x) {
    put(to.busiest, x, [](const busy_client& c) { return c.messages; });
    put(to.largest, x, [](const busy_client& c) { return c.bytes; });
    put(to.longest, x, [](const busy_client& c) { return c.queued; });
    put(to.slowest, x, [](const busy_client& c) { return c.blocked_for; });
  };
  on_clients([&](reactor& on, connection& x) {
    const auto* its = x.its_session();
    if (its == nullptr)
      return;
    auto& mine = on.watch_activity();
    const auto who = x.self();
    if (mine.samples.size() <= who.slot)
      mine.samples.resize(who.slot + 1);
    auto& before = mine.samples[who.slot];
    busy_client row;
    const auto over = seconds[on.index()];
    if (before.generation == who.generation && over > 0) {
      row.messages = static_cast<double>(x.messages() - before.messages) / over;
      row.bytes = static_cast<double>(x.bytes() - before.bytes) / over;
    }
    before = {who.generation, x.messages(), x.bytes()};
    row.queued = its->rules().queued();
    row.blocked_for = x.blocked_for();
    if (row.messages <= 0 && row.bytes <= 0 && row.queued == 0
        && row.blocked_for.count() == 0)
      return;
    row.client_id = its->client_id();
    row.listener = x.scope().id();
    put_all(parts[on.index()], row);
  });
  std::map<std::string, busy_topic> topics;
  for (auto& part : parts) {
    found.over = std::max(found.over, part.over);
    found.topics_are_lower_bounds |= part.topics_are_lower_bounds;
    found.busiest.append_range(part.busiest);
    found.largest.append_range(part.largest);
    found.longest.append_range(part.longest);
    found.slowest.append_range(part.slowest);
    for (auto& x : part.topics) {
      auto& to = topics[x.name];
      to.name = x.name;
      to.messages += x.messages;
      to.bytes += x.bytes;
    }
  }
  const auto cut = [most](auto& list, auto value) {
    std::sort(list.begin(), list.end(), [&](const auto& a, const auto& b) {
      return value(a) > value(b);
    });
    if (list.size() > most)
      list.resize(most);
  };
  cut(found.busiest, [](const busy_client& c) { return c.messages; });
  cut(found.largest, [](const busy_client& c) { return c.bytes; });
  cut(found.longest, [](const busy_client& c) { return c.queued; });
  cut(found.slowest, [](const busy_client& c) { return c.blocked_for; });
  for (auto& [name, x] : topics)
    found.topics.push_back(std::move(x));
  cut(found.topics, [](const busy_topic& t) { return t.messages; });
  return found;
}

} // namespace troupe::actors
