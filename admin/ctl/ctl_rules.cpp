#include "admin/ctl/ctl_rules.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

namespace json = boost::json;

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

std::string print_rules_reset(const json::value& answer) {
  const auto& x = answer.as_object();
  return server::text_in(x, "kind") + ' ' + server::text_in(x, "id")
         + ": the counters were reset\n";
}

} // namespace troupe::admin
