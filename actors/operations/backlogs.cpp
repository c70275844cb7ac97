#include "actors/operations/backlogs.hpp"

#include "actors/shards/shared_state.hpp"

#include <algorithm>
#include <map>
#include <ranges>

namespace troupe::actors {

base::result<std::vector<group_summary>>
find_groups(shared_state& node, const query_options& options, bool with_ages) {
  const shard_queries queries{node, options};
  std::map<std::pair<std::string, std::string>, group_summary> merged;
  auto pages = queries.ask_all(groups_query{.with_ages = with_ages});
  for (std::size_t i = 0; i < pages.size(); ++i)
    for (auto& page = pages[i];;) {
      if (!page)
        return page.error();
      for (const auto& group : page->rows) {
        auto& sum = merged[{group.name.share_name, group.name.filter}];
        sum.name = group.name;
        // Each shard of a wildcard filter knows all members.
        sum.members = std::max(sum.members, group.members);
        sum.declared = sum.declared || group.declared;
        sum.leased += group.leased;
        sum.backlog += group.backlog;
        sum.oldest_age_ms = std::max(sum.oldest_age_ms, group.oldest_age_ms);
        sum.kept_for_ms = std::max(sum.kept_for_ms, group.kept_for_ms);
      }
      if (!page->next)
        break;
      page =
        queries.ask(static_cast<std::uint16_t>(i),
                    groups_query{.first = *page->next, .with_ages = with_ages});
    }
  return merged | std::views::values | std::views::as_rvalue
         | std::ranges::to<std::vector>();
}

backlog_list find_backlogs(shared_state& node, const query_options& options) {
  backlog_list list;
  for (auto& answer : shard_queries{node, options}.ask_all(backlogs_query{}))
    if (answer)
      list.rows.append_range(answer->rows | std::views::as_rvalue);
    else if (!list.missing)
      list.missing = answer.error();
  std::stable_sort(
    list.rows.begin(), list.rows.end(),
    [](const auto& a, const auto& b) { return a.bytes > b.bytes; });
  return list;
}

} // namespace troupe::actors
