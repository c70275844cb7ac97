#include "admin/ctl/ctl_nodes.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

json::object state_of(const ctl_part& x) {
  json::object made{{"node", x.node}, {"answered", x.came}};
  if (!x.came)
    made["reason"] = x.why;
  else if (const auto* why = std::get_if<ctl_failure>(&x.said))
    made["reason"] = why->text;
  return made;
}

void add_row(json::array& to, json::value&& row, const std::string& node) {
  if (auto* x = row.if_object(); x != nullptr && !x->contains("node"))
    x->emplace("node", node);
  to.push_back(std::move(row));
}

/// The name that a list is sorted by.
std::string name_in(const json::value& row) {
  const auto& x = row.as_object();
  return x.contains("clientid")
           ? server::text_in(x, "clientid") + server::text_in(x, "topic")
           : server::text_in(x, "topic");
}

/// What all lists say behind their rows.
json::object meta_of(json::array& rows, const std::vector<json::object>& all) {
  std::uint64_t limit = 0;
  std::uint64_t count = 0;
  bool more = false;
  bool counted = true;
  for (const auto& x : all) {
    limit = std::max(limit, server::number_in(x, "limit"));
    count += server::number_in(x, "count");
    counted = counted && x.contains("count");
    more = more || x.at("hasnext").as_bool();
  }
  std::stable_sort(rows.begin(), rows.end(), [](const auto& a, const auto& b) {
    return name_in(a) < name_in(b);
  });
  if (rows.size() > limit) {
    rows.resize(limit);
    more = true;
  }
  json::object made{{"limit", limit}, {"hasnext", more}};
  if (counted)
    made["count"] = count;
  return made;
}

} // namespace

ctl_answer combine(ctl_spread how, std::vector<ctl_part>&& parts) {
  json::array rows;
  json::array nodes;
  std::vector<json::object> meta;
  bool any = false;
  for (auto& x : parts) {
    nodes.push_back(state_of(x));
    auto* said = x.came ? std::get_if<json::value>(&x.said) : nullptr;
    if (said == nullptr)
      continue;
    any = true;
    if (how == ctl_spread::objects) {
      add_row(rows, std::move(*said), x.node);
      continue;
    }
    auto& from =
      how == ctl_spread::lists ? said->as_object().at("data") : *said;
    if (how == ctl_spread::lists)
      meta.push_back(said->at("meta").as_object());
    for (auto& one : from.as_array())
      add_row(rows, std::move(one), x.node);
  }
  if (!any)
    return std::move(parts.front().said);
  json::object made;
  if (how == ctl_spread::lists)
    made["meta"] = meta_of(rows, meta);
  made["data"] = std::move(rows);
  made["nodes"] = std::move(nodes);
  return made;
}

ctl_answer name_node(ctl_answer&& answer, const std::string& node) {
  if (auto* said = std::get_if<json::value>(&answer))
    if (auto* x = said->if_object(); x != nullptr && !x->contains("node"))
      x->emplace("node", node);
  return std::move(answer);
}

ctl_answer find_in(std::vector<ctl_part>&& parts) {
  std::string missing;
  for (auto& x : parts) {
    if (!x.came)
      missing += "\nnode " + server::printable(x.node)
                 + " may have it, and did not "
                   "answer: "
                 + x.why;
    else if (std::holds_alternative<json::value>(x.said))
      return name_node(std::move(x.said), x.node);
  }
  auto& last = parts.back().said;
  if (auto* why = std::get_if<ctl_failure>(&last);
      why != nullptr && !missing.empty()) {
    why->text += missing;
    if (why->code == server::exit_failure)
      why->code = server::exit_unavailable;
  }
  return std::move(last);
}

bool has_nodes(const json::value& answer) {
  const auto* x = answer.if_object();
  return x != nullptr && x->contains("nodes") && x->contains("data")
         && x->at("nodes").is_array();
}

std::string missing_in(const json::value& answer) {
  std::string text;
  if (!has_nodes(answer))
    return text;
  for (const auto& one : answer.at("nodes").as_array()) {
    const auto& x = one.as_object();
    if (!x.at("answered").as_bool())
      text += (text.empty() ? "" : "\n") + std::string{"node "}
              + server::text_in(x, "node")
              + " is not in this answer: " + server::text_in(x, "reason");
  }
  return text;
}

std::string print_nodes(const ctl_command& command, const json::value& answer) {
  if (command.spread == ctl_spread::lists)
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
    else if (command.spread != ctl_spread::objects)
      text += command.print(rows);
    else
      text += command.print(rows.at(0));
  }
  return text;
}

} // namespace troupe::admin
