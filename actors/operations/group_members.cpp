#include "actors/operations/group_members.hpp"

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace troupe::actors {

namespace {

void describe_member(reactor& on, session& member,
                     std::vector<member_lag>& to) {
  const auto view = member.view();
  std::map<const protocol::receiver_group*, std::size_t> rows;
  view.filters.for_each_membership([&](const subscriptions::membership& x) {
    rows.emplace(x.group, to.size());
    to.push_back(
      {.group = {x.group->share_name, std::string{x.group->filter->text()}},
       .client_id = view.client_id,
       .tenant = std::string{view.client.tenant_name()},
       .rate = x.finished.per_second(on.now())});
  });
  const auto now = on.message_now();
  const auto add = [&](const protocol::outbound& x,
                       std::uint64_t member_lag::* kind) {
    const auto found = rows.find(x.group);
    if (found == rows.end())
      return;
    auto& row = to[found->second];
    ++(row.*kind);
    if (kind == &member_lag::unacknowledged && row.first_in_flight == 0
        && !is_inside(member.link().scope()))
      row.first_in_flight = x.position.sequence;
    if (!x.message || x.message->received_at() > now)
      return;
    const auto age = std::chrono::floor<std::chrono::milliseconds>(
      now - x.message->received_at());
    row.oldest_age_ms =
      std::max(row.oldest_age_ms, static_cast<std::uint64_t>(age.count()));
  };
  member.rules().for_each_in_flight(
    [&](const auto& x) { add(x.what, &member_lag::unacknowledged); });
  member.rules().for_each_queued(
    [&](const auto& x) { add(x, &member_lag::queued); });
}

} // namespace

void for_each_member(shared_state& node,
                     const std::function<void(member_lag&&)>& use) {
  constexpr std::size_t members_at_once = 64; // in one task of a reactor
  auto clients = node.index.all_members();
  std::sort(clients.begin(), clients.end(), [](client_ref a, client_ref b) {
    return std::tie(a.reactor, a.slot, a.generation)
           < std::tie(b.reactor, b.slot, b.generation);
  });
  clients.erase(std::unique(clients.begin(), clients.end()), clients.end());
  for (std::size_t next = 0; next < clients.size();) {
    std::vector<member_lag> members;
    run_on(node, clients[next].reactor, [&](reactor& on) {
      const auto end = std::min(clients.size(), next + members_at_once);
      for (; next < end && clients[next].reactor == on.index(); ++next)
        if (auto* member = on.clients().session_of(clients[next]))
          describe_member(on, *member, members);
    });
    for (auto& member : members)
      use(std::move(member));
  }
}

std::vector<member_lag> find_members(shared_state& node) {
  std::vector<member_lag> members;
  for_each_member(
    node, [&](member_lag&& member) { members.push_back(std::move(member)); });
  std::sort(members.begin(), members.end(), [](const auto& a, const auto& b) {
    return std::tie(b.unacknowledged, a.client_id)
           < std::tie(a.unacknowledged, b.client_id);
  });
  return members;
}

std::vector<group_summary>
with_unstored_groups(std::vector<group_summary> groups,
                     const std::vector<member_lag>& members) {
  std::map<std::pair<std::string, std::string>, group_summary> merged;
  for (const auto& member : members) {
    auto& sum = merged[{member.group.share_name, member.group.filter}];
    sum.name = member.group;
    sum.backlog = sum.leased += member.unacknowledged + member.queued;
    sum.oldest_age_ms = std::max(sum.oldest_age_ms, member.oldest_age_ms);
  }
  for (const auto& stored : groups)
    merged[{stored.name.share_name, stored.name.filter}] = stored;
  groups.clear();
  for (auto& entry : merged)
    groups.push_back(std::move(entry.second));
  return groups;
}

} // namespace troupe::actors
