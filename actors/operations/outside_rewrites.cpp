#include "actors/operations/outside_rewrites.hpp"

#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/operations/session_walk.hpp"
#include "auth/placeholders.hpp"
#include "auth/tenant_name.hpp"
#include "protocol/safe_text.hpp"

#include <cstddef>

namespace troupe::actors {

namespace {

/// A reload reads about so many offline sessions.
constexpr std::size_t offline_sessions_read_max = 100'000;

struct unreached_receivers {
  std::size_t count = 0;
  std::string examples{};

  void add(std::string_view name, std::string_view filter) {
    if (++count <= 3)
      examples += (count == 1 ? "" : ", ")
                  + protocol::printable(protocol::shortened(name, 100)) + " ("
                  + protocol::printable(protocol::shortened(filter, 100)) + ')';
  }
  void add(std::string_view name, const std::vector<subscription_info>& moved) {
    if (!moved.empty())
      add(name, moved.front().sent->texts.front());
  }
};

/// A stored session does not name its listener, so its filters have to tell.
std::string mountpoint_of_offline(const offline_session& stored,
                                  const auth::identity& who,
                                  const std::vector<std::string>& patterns) {
  const auto tenant = auth::tenant_prefix(stored.tenant);
  auto longest = tenant;
  for (const auto& pattern : patterns)
    if (const auto made = auth::filled(pattern, who, {});
        made && tenant.size() + made->size() > longest.size()
        && stored.subscriptions.front().filter.starts_with(tenant + *made))
      longest = tenant + *made;
  return longest;
}

base::result<bool> find_unreached_offline(node& of, const topic_rewrites* rules,
                                          unreached_receivers& found) {
  std::vector<std::string> patterns;
  for (const auto& listener : of.known_listeners())
    patterns.push_back(listener.of.mountpoint);
  std::size_t read = 0;
  return walk_offline(
    of.shared(), {}, [&](const session_page& page, sessions_query&) {
      for (const auto& stored : page.rows) {
        if (stored.subscriptions.empty())
          continue;
        auth::identity who;
        who.client_id = stored.client_id;
        who.user_name = stored.user_name;
        const auto mountpoint = mountpoint_of_offline(stored, who, patterns);
        who.mountpoint = mountpoint;
        found.add(
          stored.client_id,
          stored_rewrites{rules, {who, stored.tenant, &of.shared().tenants}}
            .moved(stored.subscriptions));
      }
      read += page.rows.size();
      return read < offline_sessions_read_max;
    });
}

} // namespace

base::result<std::string> rewrite_outside(const topic_rewrites& rules,
                                          const shared_state& node,
                                          const outside_sender& from,
                                          std::string_view topic) {
  const auto prefix = auth::tenant_prefix(from.tenant);
  auth::identity who;
  who.client_id = from.client_id;
  who.user_name = from.user_name;
  who.mountpoint = prefix;
  auto made = rules.of_publication(topic, {who, from.tenant, &node.tenants});
  if (!made)
    return made.error();
  return made->topic.empty() ? std::string{topic} : std::move(made->topic);
}

std::vector<std::string> find_unreached_receivers(node& of) {
  const auto rules = of.rewrites();
  unreached_receivers sessions;
  walk_connected(of.shared(), {}, [&](const session& client) {
    const auto rewrites = stored_rewrites_of(client.link());
    for (const auto& one : client.describe_subscriptions())
      if (const auto changes = rewrites.changes_of(one); !changes.empty()) {
        sessions.add(client.client_id(), changes.front().sent);
        break;
      }
    return client.subscription_count();
  });
  const auto is_complete = find_unreached_offline(of, rules.get(), sessions);
  const auto all_groups = find_groups(of.shared());
  unreached_receivers groups;
  if (all_groups && rules)
    for (const auto& group : *all_groups)
      if (const auto made = rules->of_subscription(
            group.name.filter, {.who = {}, .tenants = &of.shared().tenants});
          group.declared && (!made || !made->empty()))
        groups.add(group.name.share_name, group.name.filter);
  std::vector<std::string> warnings;
  if (sessions.count != 0)
    warnings.push_back("sessions that the change has not reached: "
                       + std::to_string(sessions.count) + ", such as "
                       + sessions.examples
                       + ". They miss the messages on their new topics until "
                         "they connect again");
  if (groups.count != 0)
    warnings.push_back(
      "declared groups that the change has not reached: "
      + std::to_string(groups.count) + ", such as " + groups.examples
      + ". Declare each with its new filter, and delete the old one when it "
        "has no backlog");
  if (!is_complete || !*is_complete || !all_groups)
    warnings.push_back(
      "further sessions or groups may have old filters, because a shard did "
      "not answer or there are more than "
      + std::to_string(offline_sessions_read_max) + " offline sessions");
  return warnings;
}

} // namespace troupe::actors
