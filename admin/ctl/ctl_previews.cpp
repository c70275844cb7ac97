#include "admin/ctl/ctl_previews.hpp"

#include "admin/operations/previews.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/join.hpp>

#include <algorithm>

namespace troupe::admin {

std::variant<ctl_request, ctl_failure> dry_run_of(const ctl_request& asked) {
  static constexpr ctl_command preview{
    "preview", {}, {}, runs<ops::preview_command>};
  if (const auto valid = operation_of(asked); !valid)
    return to_failure(valid.error());
  auto with = asked.with;
  with["node"] = asked.node;
  with["all_nodes"] = asked.all_nodes ? "true" : "";
  return ctl_request{&preview,
                     {{"command", asked.command->name},
                      {"arguments", boost::json::serialize(with)}}};
}

std::string print_impact(const boost::json::value& answer) {
  std::string text = "This command affects:\n";
  for (const auto& one : answer.at("affected").as_array()) {
    const auto& row = one.as_object();
    const auto how = server::text_in(row, "precision");
    auto line = "- " + server::text_in(row, "kind") + ": "
                + (how == "exact" ? "" : how + ' ')
                + server::text_in(row, "count");
    std::ranges::replace(line, '_', ' ');
    text += server::printable(line) + '\n';
  }
  const auto tenants = server::texts_in(answer.as_object(), "tenants");
  if (!tenants.empty())
    text += "It includes these tenants: "
            + server::printable(boost::algorithm::join(tenants, ", ")) + ".\n";
  if (answer.at("other_tenants_possible") == true)
    text += tenants.empty() ? "It may include tenants.\n"
                            : "It may include others.\n";
  else if (tenants.empty())
    text += "It includes no tenant.\n";
  for (const auto& note : server::texts_in(answer.as_object(), "notes"))
    text += "Note: " + server::printable(note) + '\n';
  for (const auto& one : answer.at("missing").as_array())
    text += server::printable("Node " + server::text_in(one.as_object(), "node")
                              + " is missing from these numbers: "
                              + server::text_in(one.as_object(), "reason"))
            + '\n';
  return text;
}

} // namespace troupe::admin
