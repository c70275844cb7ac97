#include "admin/ctl/ctl_rules.hpp"

#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

ctl_answer rules_list(server::broker& of, const json::object&) {
  json::array rows;
  const auto now = of.rules().engine().look();
  for (const auto& x : now->rows) {
    json::object numbers;
    for (const auto& [name, value] : x.numbers)
      numbers[name] = server::number_of(value);
    rows.push_back(
      json::object{{"kind", name_of(x.of)},
                   {"id", x.id},
                   {"revision", x.revision},
                   {"status", x.status},
                   {"reason", server::printable(x.reason)},
                   {"last_failure", server::printable(x.last_failure)},
                   {"metrics", std::move(numbers)}});
  }
  return rows;
}

std::string print_rules(const json::value& answer) {
  server::table rows(
    {"kind", "id", "status", "matched", "failed", "waiting", ""});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    const auto& numbers = x.at("metrics").as_object();
    rows.add(
      {server::text_in(x, "kind"), server::text_in(x, "id"),
       server::text_in(x, "status"), server::text_in(numbers, "matched"),
       server::text_in(numbers,
                       x.at("kind") == "rule" ? "failed.exception" : "failed"),
       server::text_in(numbers, "queuing"), server::text_in(x, "reason")});
  }
  return rows.text();
}

ctl_answer rules_reset(server::broker& of, const json::object& with) {
  const auto kind = server::text_in(with, "kind");
  const auto id = server::text_in(with, "id");
  for (const auto x : rules::sinks::all_subjects)
    if (name_of(x) == kind && of.rules().catalog().find(x, id)) {
      of.rules().engine().reset(x, id);
      return json::object{{"kind", kind}, {"id", id}};
    }
  return ctl_failure{server::exit_failure,
                     "there is no " + server::printable(kind + ' ' + id)
                       + ": see troupe ctl rules list"};
}

std::string print_rules_reset(const json::value& answer) {
  const auto& x = answer.as_object();
  return server::text_in(x, "kind") + ' ' + server::text_in(x, "id")
         + " counts from 0\n";
}

} // namespace troupe::admin
