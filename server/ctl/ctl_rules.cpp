#include "server/ctl/ctl_rules.hpp"

#include "server/broker.hpp"
#include "server/ctl/table.hpp"
#include "server/json_fields.hpp"
#include "server/rules/rule_service.hpp"
#include "server/text.hpp"

namespace troupe::server {

namespace json = boost::json;

ctl_answer rules_list(broker& of, const json::object&) {
  json::array rows;
  const auto now = of.rules().engine().look();
  for (const auto& x : now->rows) {
    json::object numbers;
    for (const auto& [name, value] : x.numbers)
      numbers[name] = number_of(value);
    rows.push_back(json::object{{"kind", name_of(x.of)},
                                {"id", x.id},
                                {"revision", x.revision},
                                {"status", x.status},
                                {"reason", printable(x.reason)},
                                {"last_failure", printable(x.last_failure)},
                                {"metrics", std::move(numbers)}});
  }
  return rows;
}

std::string print_rules(const json::value& answer) {
  table rows({"kind", "id", "status", "matched", "failed", "waiting", ""});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    const auto& numbers = x.at("metrics").as_object();
    rows.add(
      {text_in(x, "kind"), text_in(x, "id"), text_in(x, "status"),
       text_in(numbers, "matched"),
       text_in(numbers, x.at("kind") == "rule" ? "failed.exception" : "failed"),
       text_in(numbers, "queuing"), text_in(x, "reason")});
  }
  return rows.text();
}

ctl_answer rules_reset(broker& of, const json::object& with) {
  const auto kind = text_in(with, "kind");
  const auto id = text_in(with, "id");
  for (const auto x : sinks::all_subjects)
    if (name_of(x) == kind && of.rules().catalog().find(x, id)) {
      of.rules().engine().reset(x, id);
      return json::object{{"kind", kind}, {"id", id}};
    }
  return ctl_failure{exit_failure, "there is no " + printable(kind + ' ' + id)
                                     + ": see troupe ctl rules list"};
}

std::string print_rules_reset(const json::value& answer) {
  const auto& x = answer.as_object();
  return text_in(x, "kind") + ' ' + text_in(x, "id") + " counts from 0\n";
}

} // namespace troupe::server
