#include "admin/api/all_nodes.hpp"

#include "admin/ctl/ctl_nodes.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

std::vector<std::string> node_names(api_server& api) {
  if (!api.node().shared().clustered())
    return {api.node().options().name};
  auto all = api.on_control([](server::broker& of) {
    auto names = of.cluster().others();
    names.push_back(of.settings().node.name);
    return names;
  });
  std::sort(all.begin(), all.end());
  return all;
}

node_rows ask_all(api_server& api, const api_request& by,
                  std::string_view command, json::object with) {
  return ask_node_or_all(api, by, command, std::move(with), {});
}

node_rows ask_node_or_all(api_server& api, const api_request& by,
                          std::string_view command, json::object with,
                          const std::string& node) {
  node_rows made;
  const bool several = node.empty() && node_names(api).size() > 1;
  auto said = api.ask(by, command, std::move(with), node, several);
  if (auto* why = std::get_if<ctl_failure>(&said)) {
    made.failure = std::move(*why);
    return made;
  }
  auto& x = std::get<json::value>(said);
  if (has_nodes(x))
    for (const auto& one : x.at("nodes").as_array())
      if (const auto& its = one.as_object(); !its.at("answered").as_bool())
        made.missing.push_back(
          json::object{{"node", its.at("node")},
                       {"reason", server::text_in(its, "reason")}});
  if (x.is_object() && x.get_object().contains("data"))
    made.rows = std::move(x.get_object()["data"].as_array());
  else if (x.is_array())
    made.rows = std::move(x.get_array());
  else
    made.rows.push_back(std::move(x));
  for (auto& row : made.rows)
    if (auto* one = row.if_object(); one != nullptr && !one->contains("node"))
      one->emplace("node", node.empty() ? api.node().options().name : node);
  return made;
}

api_result naming_missing(api_result answer, const node_rows& of) {
  std::string names;
  for (const auto& x : of.missing)
    names +=
      (names.empty() ? "" : ", ") + server::text_in(x.as_object(), "node");
  if (!names.empty())
    answer.headers.emplace_back("Troupe-Missing-Nodes", std::move(names));
  return answer;
}

api_result page_of_all(node_rows&& all, const api_request& request) {
  if (all.failure)
    return from_ctl(std::move(*all.failure));
  auto made = api_page(std::move(all.rows), request);
  if (!all.missing.empty())
    made.as_object()["meta"].as_object()["missing"] = std::move(all.missing);
  return made;
}

} // namespace troupe::admin
