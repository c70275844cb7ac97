#include "admin/ctl/ctl_tenants.hpp"

#include "admin/ctl/ctl_previews.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

namespace {

std::string tenant_field(const boost::json::value& row, std::string_view key) {
  const auto text = server::text_in(row.as_object(), key);
  return text.empty() ? "infinity" : text;
}

} // namespace

std::string print_tenant(const boost::json::value& answer) {
  std::string text;
  for (const auto& field : answer.as_object()) {
    const std::string key{field.key().data(), field.key().size()};
    text += key == "refused" ? print_impact(field.value())
                             : key + ": " + tenant_field(answer, key) + '\n';
  }
  return text;
}

std::string print_tenants(const boost::json::value& answer) {
  server::table rows(
    {"name", "sessions", "max sessions", "message rate", "byte rate"});
  for (const auto& row : answer.as_array())
    rows.add({tenant_field(row, "namespace"), tenant_field(row, "sessions"),
              tenant_field(row, "max_sessions"),
              tenant_field(row, "messages_rate"),
              tenant_field(row, "bytes_rate")});
  return rows.text();
}

std::string print_deleted_tenant(const boost::json::value& answer) {
  return "the tenant " + tenant_field(answer, "namespace")
         + " is deleted, with its sessions, messages, users and keys\n";
}

} // namespace troupe::admin
