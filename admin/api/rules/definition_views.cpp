#include "admin/api/rules/definition_views.hpp"

#include "admin/operations/messages/rule_status.hpp"
#include "base/wall_time.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/definitions/placeholder_check.hpp"
#include "rules/sinks/figures.hpp"
#include "server/text/json_fields.hpp"

namespace troupe::admin {

namespace json = boost::json;
using rules::sinks::definition;
using rules::sinks::subject;

namespace {

/// What the first node says that has anything to say; else null.
json::value first_text(const std::vector<json::object>& rows,
                       std::string_view key) {
  for (const auto& x : rows)
    if (!server::text_in(x, key).empty())
      return x.at(key);
  return nullptr;
}

} // namespace

definition_views::definition_views(api_server& api, const api_request& by,
                                   const rules::sinks::catalog& of,
                                   const definition* only)
  : catalog_(of) {
  auto said = only != nullptr
                ? ask_all(api, by, ops::show_rule{only->of, only->id})
                : ask_all(api, by, ops::list_rules{});
  missing_ = std::move(said.missing);
  for (auto& row : said.rows) {
    auto& x = row.as_object();
    auto& to =
      by_title_[server::text_in(x, "kind") + ' ' + server::text_in(x, "id")];
    to.push_back(std::move(x));
  }
  nodes_ = node_names(api).size() - missing_.size();
}

const definition_views::rows&
definition_views::rows_of(subject of, const std::string& id) const {
  static const rows none;
  const auto at = by_title_.find(definition{of, id}.title());
  return at == by_title_.end() ? none : at->second;
}

bool definition_views::is_settled(const definition& x) const {
  const auto& all = rows_of(x.of, x.id);
  return all.size() >= nodes_
         && std::all_of(all.begin(), all.end(), [&](const json::object& y) {
              return server::number_in(y, "revision") >= x.revision
                     && server::text_in(y, "status")
                          != rules::sinks::connecting;
            });
}

void definition_views::add_status(subject of, const std::string& id,
                                  json::object& to) const {
  std::string status;
  json::array nodes;
  for (const auto& x : rows_of(of, id))
    if (const auto its = server::text_in(x, "status"); !its.empty()) {
      status = status.empty() || status == its ? its : "inconsistent";
      nodes.push_back(json::object{{"node", x.at("node")},
                                   {"status", its},
                                   {"status_reason", x.at("reason")}});
      if (!server::text_in(x, "reason").empty())
        to.emplace("status_reason", x.at("reason"));
    }
  to["status"] = status.empty() ? rules::sinks::connecting : status;
  // A node that no longer runs a source may still name its gap or dead letter.
  if (auto why = first_text(rows_of(of, id), "reason"); !why.is_null())
    to.emplace("status_reason", std::move(why));
  to["node_status"] = std::move(nodes);
}

json::array definition_views::users(subject of, const definition& x) const {
  if (!all_.contains(of))
    all_[of] = catalog_.all(of);
  json::array names;
  for (const auto& y : all_[of])
    if (y.uses(x))
      names.push_back(y.settings.at(of == subject::rule ? "id" : "name"));
  return names;
}

void definition_views::add_rule(const definition& x, json::object& to) const {
  to["from"] = rules::sinks::to_array(x.from);
  auto warnings = x.warnings;
  const auto check_placeholders = [&](const definition* action) {
    for (auto& text : rules::sinks::placeholder_warnings(x, action))
      warnings.push_back(std::move(text));
  };
  check_placeholders(nullptr);
  to["stopped"] = first_text(rows_of(x.of, x.id), "reason");
  to["created_at"] = base::print_time(x.created_ms);
  to["last_modified_at"] = base::print_time(x.modified_ms);
  auto& details = to["action_details"].emplace_array();
  for (const auto& action : x.actions()) {
    if (!action.is_string())
      continue;
    const std::string id{action.get_string()};
    const auto colon = id.find(':');
    json::object one{{"type", id.substr(0, colon)},
                     {"name", id.substr(colon + 1)},
                     {"status", "not_found"}};
    if (const auto found = catalog_.find(subject::action, id)) {
      add_status(subject::action, id, one);
      one["dead_letter_topic"] = found->settings.at("dead_letter_topic");
      check_placeholders(&*found);
    } else {
      warnings.push_back("the action " + id
                         + " does not exist: correct its name or create it. "
                           "Until then, messages for it wait on the disk");
    }
    details.push_back(std::move(one));
  }
  to["warnings"] = rules::sinks::to_array(warnings);
}

json::object definition_views::show(const definition& x) const {
  auto made = rules::sinks::shown(x);
  made["from_file"] = !x.files.empty();
  if (!missing_.empty())
    made["missing"] = missing_;
  if (x.of == subject::rule) {
    add_rule(x, made);
    return made;
  }
  made["created_at"] = x.created_ms; // as EMQX has them here
  made["last_modified_at"] = x.modified_ms;
  add_status(x.of, x.id, made);
  if (x.of == subject::connector) {
    made["actions"] = users(subject::action, x);
    made["sources"] = users(subject::source, x);
  } else if (x.of != subject::validation) {
    made["rules"] = users(subject::rule, x);
  }
  if (x.of == subject::action) {
    auto& warnings = made["warnings"].emplace_array();
    for (const auto& rule : all_.at(subject::rule))
      if (rule.uses(x))
        for (const auto& text : rules::sinks::placeholder_warnings(rule, &x))
          warnings.emplace_back(text);
  }
  if (x.of == subject::schema)
    made["validations"] = users(subject::validation, x);
  return made;
}

json::object definition_views::metrics(const definition& x) const {
  json::object sums;
  json::array nodes;
  for (const auto& row : rows_of(x.of, x.id)) {
    nodes.push_back(
      json::object{{"node", row.at("node")}, {"metrics", row.at("metrics")}});
    for (const auto& one : row.at("metrics").as_object()) {
      auto& sum = sums.emplace(one.key(), 0).first->value();
      const auto before = sum.to_number<double>();
      const auto its = one.value().to_number<double>();
      sum = server::number_of(one.key() == "lag_seconds" ? std::max(before, its)
                                                         : before + its);
    }
  }
  json::object made{{"id", x.id},
                    {"metrics", std::move(sums)},
                    {"node_metrics", std::move(nodes)}};
  if (x.of == subject::rule || x.of == subject::validation)
    made["last_failure"] = first_text(rows_of(x.of, x.id), "last_failure");
  if (!missing_.empty())
    made["missing"] = missing_;
  return made;
}

} // namespace troupe::admin
