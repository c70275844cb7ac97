#include "admin/ctl/ctl_listeners.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

namespace json = boost::json;

std::string print_listeners(const json::value& answer) {
  server::table rows({"listener", "running", "address", "connections",
                      "at most", "connect rate", "certificate until"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    std::string first; // of several, the one that ends first
    for (const auto& c : x.at("certificates").as_array())
      if (const auto end = server::text_in(c.as_object(), "not_after");
          first.empty() || end < first)
        first = end;
    const bool running = x.at("running").as_bool();
    rows.add({server::text_in(x, "id"), running ? "yes" : "no",
              server::text_in(x, running ? "address" : "bind"),
              server::text_in(x, "current_connections"),
              server::text_in(x, "max_connections"),
              server::text_in(x, "max_conn_rate"), first});
  }
  return rows.text();
}

std::string print_listener(const json::value& answer) {
  const auto& x = answer.as_object();
  if (x.at("running").as_bool())
    return server::text_in(x, "id") + " listens on "
           + server::text_in(x, "address") + '\n';
  return server::text_in(x, "id")
         + " is stopped; its connections were closed\n";
}

} // namespace troupe::admin
