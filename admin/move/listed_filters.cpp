#include "admin/move/listed_filters.hpp"

#include "admin/move/handover.hpp"
#include "admin/operations/access/key_bindings.hpp"
#include "admin/operations/errors.hpp"
#include "net/drivers/url.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>
#include <ranges>

namespace troupe::admin::move {

bool is_linked(const std::vector<std::string>& topics, std::string_view sent) {
  const auto parsed = protocol::parse_subscription_filter(sent);
  return parsed && std::ranges::any_of(topics, [&](const auto& linked) {
           return filter_covers(linked, parsed.value().filter);
         });
}

listed_filters::listed_filters(rules::connectors::emqx_api& api,
                               std::string_view groups)
  : api_{api} {
  for (const auto name : std::views::split(groups, ','))
    if (!name.empty())
      groups_.emplace(name.begin(), name.end());
}

void listed_filters::note_group(std::string_view listed) {
  if (const auto parsed = protocol::parse_subscription_filter(listed);
      parsed && !parsed.value().share_name.empty())
    groups_.emplace(parsed.value().share_name);
}

const listed_filters::row_set&
listed_filters::rows_with(const std::string& key, const std::string& value) {
  const auto query = key + '=' + net::drivers::percent_encoded(value);
  if (const auto known = answers_.find(query); known != answers_.end())
    return known->second;
  row_set found;
  for (const auto& row :
       demand(api_.rows("/subscriptions?_limit=100000&" + query)))
    found.emplace(server::text_in(row.as_object(), "clientid"),
                  server::text_in(row.as_object(), "topic"));
  return answers_[query] = std::move(found);
}

bool listed_filters::knows_all_groups() {
  if (knows_all_groups_)
    return *knows_all_groups_;
  // Each node counts those of the cluster, but may have missed an UNSUBSCRIBE.
  const auto count_shared = [this] {
    const auto counts = demand(api_.statistic("subscriptions.shared.count"));
    return counts.empty() ? 0 : std::ranges::min(counts);
  };
  const auto before = count_shared();
  std::size_t known = 0;
  for (const auto& group : groups_)
    known += rows_with("share", group).size();
  return knows_all_groups_.emplace(known >= std::max(before, count_shared()));
}

base::result<std::string> listed_filters::exact(const std::string& client_id,
                                                const std::string& listed) {
  const auto ambiguous = [&](const std::string& why) {
    return ops::invalid("the other broker lists its subscription as "
                        + net::drivers::cited(listed) + ", which " + why);
  };
  std::string group;
  std::string filter = listed;
  if (listed.starts_with('/')) {
    for (const auto& name : groups_)
      if (rows_with("share", name).contains({client_id, listed}))
        group = name;
    if (group.empty() && !knows_all_groups())
      return ambiguous("may belong to a shared group; name the groups with "
                       "--groups, as emqx eval 'mnesia:dirty_all_keys("
                       "emqx_shared_subscription).' prints them");
  } else if (const auto parsed = protocol::parse_subscription_filter(listed);
             parsed && listed.starts_with("$share/")) {
    group = parsed.value().share_name;
    filter = parsed.value().filter;
  }
  if (group.empty())
    return listed;
  std::vector<std::string> spellings{filter, filter + '/'};
  for (std::size_t i = 0; i < filter.size(); ++i)
    if (filter[i] == '/')
      spellings.push_back(std::string{filter}.insert(i, "/"));
  for (const auto& one : spellings)
    if (rows_with("topic", one).contains({client_id, listed}))
      return "$share/" + group + '/' + one;
  return ambiguous("is not the filter that the client has written; end that "
                   "subscription, or the session");
}

} // namespace troupe::admin::move
