#include "admin/ctl/ctl_certificates.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

std::string print_certificates(const boost::json::value& answer) {
  server::table rows(
    {"expires", "days left", "used by", "kind", "subject", "file"});
  for (const auto& one : answer.as_array()) {
    const auto& row = one.as_object();
    rows.add({server::text_in(row, "not_after"),
              server::text_in(row, "days_left"),
              server::text_in(row, "used_by"), server::text_in(row, "kind"),
              server::text_in(row, "subject"), server::text_in(row, "file")});
  }
  return rows.text();
}

} // namespace troupe::admin
