#include "admin/ctl/ctl_alarms.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

namespace json = boost::json;

std::string print_alarms(const json::value& answer) {
  const auto& all = answer.as_array();
  if (all.empty())
    return "no alarms\n";
  // The history has the alarms of all nodes.
  const bool is_history =
    !server::text_in(all.front().as_object(), "deactivate_at").empty();
  server::table rows({"alarm", "since", "until", is_history ? "node" : "", ""});
  for (const auto& one : all) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "name"), server::text_in(x, "activate_at"),
              server::text_in(x, "deactivate_at"),
              is_history ? server::text_in(x, "node") : "",
              server::text_in(x, "message")});
  }
  return rows.text();
}

} // namespace troupe::admin
