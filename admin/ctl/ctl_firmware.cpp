#include "admin/ctl/ctl_firmware.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin {

std::string print_firmware_files(const boost::json::value& answer) {
  server::table rows({"name", "tenant", "size", "created"});
  for (const auto& row : answer.as_array()) {
    const auto& file = row.as_object();
    rows.add({server::text_in(file, "name"), server::text_in(file, "namespace"),
              server::print_bytes(server::number_in(file, "size")),
              server::text_in(file, "created_at")});
  }
  return rows.text();
}

std::string print_firmware_file(const boost::json::value& answer) {
  std::string lines;
  for (const auto& field : answer.as_object()) {
    const std::string key{field.key().data(), field.key().size()};
    lines += key + ": " + server::text_in(answer.as_object(), key) + '\n';
  }
  return lines;
}

std::string print_deleted_firmware_file(const boost::json::value& answer) {
  return "the file " + server::text_in(answer.as_object(), "name")
         + " was deleted\n";
}

} // namespace troupe::admin
