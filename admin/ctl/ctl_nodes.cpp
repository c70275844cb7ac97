#include "admin/ctl/ctl_nodes.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

std::string missing_in(const json::value& answer) {
  std::string text;
  if (!has_nodes(answer))
    return text;
  for (const auto& one : answer.at("nodes").as_array()) {
    const auto& x = one.as_object();
    if (!x.at("answered").as_bool())
      text += (text.empty() ? "" : "\n") + std::string{"node "}
              + server::text_in(x, "node")
              + " is missing from this result: " + server::text_in(x, "reason");
  }
  return text;
}

std::string print_nodes(const ctl_command& command, const json::value& answer) {
  if (command.info().scope == operation_scope::list)
    return command.print(answer);
  std::string text;
  for (const auto& one : answer.at("nodes").as_array()) {
    const auto& node = one.as_object();
    if (!node.at("answered").as_bool())
      continue;
    json::array rows;
    for (const auto& row : answer.at("data").as_array())
      if (server::text_in(row.as_object(), "node")
          == server::text_in(node, "node"))
        rows.push_back(row);
    text += (text.empty() ? "" : "\n") + std::string{"== node "}
            + server::printable(server::text_in(node, "node")) + " ==\n";
    if (node.contains("reason"))
      text += server::printable(server::text_in(node, "reason")) + '\n';
    else if (command.info().scope != operation_scope::objects)
      text += command.print(rows);
    else
      text += command.print(rows.at(0));
  }
  return text;
}

} // namespace troupe::admin
