#include "admin/ctl/ctl_backends.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

std::string print_backends(const boost::json::value& answer) {
  using server::text_in;
  server::table rows(
    {"chain", "id", "status", "allowed", "denied", "no match", "failures", ""});
  for (const auto& item : answer.as_array()) {
    const auto& row = item.as_object();
    const auto& metrics = row.at("metrics").as_object();
    const bool of_logins = row.at("kind") == "authentication";
    rows.add({text_in(row, "kind"), text_in(row, "id"), text_in(row, "status"),
              text_in(metrics, of_logins ? "success" : "allow"),
              text_in(metrics, of_logins ? "failed" : "deny"),
              text_in(metrics, "nomatch"), text_in(metrics, "errors"),
              text_in(row, "reason")});
  }
  return rows.text();
}

std::string print_backend_cache_reset(const boost::json::value& /*answer*/) {
  return "the cached answers were removed\n";
}

} // namespace troupe::admin
