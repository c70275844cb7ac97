#include "server/monitoring/content_faults.hpp"

#include "cluster/links/setting_list.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>
#include <cassert>
#include <map>

namespace troupe::server {

namespace {

/// The nodes of a cluster are reloaded one after the other.
constexpr std::chrono::seconds reload_spread{5};

/// The nodes that have the same digest.
struct agreeing_nodes {
  std::string_view digest;
  std::vector<std::string_view> names{};
};

std::string listed_nodes(const std::vector<std::string_view>& names) {
  constexpr std::size_t named_max = 20;
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), named_max); ++i)
    text.append(i == 0 ? "" : ", ").append(names[i]);
  if (names.size() > named_max)
    text += " and " + std::to_string(names.size() - named_max) + " more";
  return text;
}

cluster_fault content_fault(const std::string& subject,
                            std::vector<agreeing_nodes> groups) {
  assert(groups.size() > 1);
  std::stable_sort(groups.begin(), groups.end(),
                   [](const agreeing_nodes& a, const agreeing_nodes& b) {
                     return a.names.size() > b.names.size();
                   });
  // The largest group counts as right, unless another one is as large.
  const bool is_tied = groups[0].names.size() == groups[1].names.size();
  std::vector<std::string_view> differing;
  std::string text;
  bool has_named_content = false;
  for (const auto& group : groups) {
    if (is_tied || &group != &groups.front())
      differing.append_range(group.names);
    const bool is_one = group.names.size() == 1;
    const bool is_absent = group.digest == cluster::links::no_content;
    text.append(text.empty() ? "" : "; ").append(is_one ? "node " : "nodes ");
    text.append(listed_nodes(group.names)).append(is_one ? " has " : " have ");
    text += is_absent ? "none" : has_named_content ? "another" : "one version";
    has_named_content = has_named_content || !is_absent;
  }
  return {"config_differs:" + subject,
          subject + " differs between the nodes: " + text
            + ". Give them the same content, and run troupe ctl reload on each",
          {{"subject", subject}, {"nodes", listed_nodes(differing)}},
          reload_spread};
}

} // namespace

std::vector<cluster_fault>
content_faults_of(const cluster::members::cluster_view& now) {
  std::map<std::string_view, std::vector<agreeing_nodes>> subjects;
  for (const auto& node : now.nodes) {
    if (!node.up || node.is_leaving)
      continue;
    for (const auto& content :
         cluster::links::contents_in(node.says.settings)) {
      auto& groups = subjects[content.first];
      auto group =
        std::ranges::find(groups, content.second, &agreeing_nodes::digest);
      if (group == groups.end())
        group = groups.insert(group, agreeing_nodes{content.second});
      group->names.push_back(node.name);
    }
  }
  std::vector<cluster_fault> faults;
  for (auto& [subject, groups] : subjects)
    if (groups.size() > 1)
      faults.push_back(
        content_fault(protocol::printable(subject), std::move(groups)));
  return faults;
}

} // namespace troupe::server
