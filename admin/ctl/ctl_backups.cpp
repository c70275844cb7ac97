#include "admin/ctl/ctl_backups.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

std::string print_backup(const boost::json::value& answer) {
  const auto& backup = answer.as_object();
  return "the data was copied to "
         + server::printable(server::text_in(backup, "backup")) + " ("
         + server::print_bytes(server::number_in(backup, "bytes_total"))
         + "), and writes were paused for "
         + server::text_in(backup, "pause_ms")
         + " ms; troupe restore makes a data directory of it\n";
}

std::string print_started_backup(const boost::json::value& answer) {
  return "the backup to "
         + server::printable(server::text_in(answer.as_object(), "backup"))
         + " has started; troupe ctl backups list shows its progress\n";
}

std::string print_backups(const boost::json::value& answer) {
  server::table rows(
    {"directory", "started", "state", "size", "pause", "error"});
  for (const auto& one : answer.as_array()) {
    const auto& backup = one.as_object();
    auto state = server::text_in(backup, "state");
    if (state == "running")
      state = server::text_in(backup, "phase") + ' '
              + server::text_in(backup, "percent") + '%';
    rows.add({server::text_in(backup, "backup"),
              server::text_in(backup, "started_at"), state,
              server::print_bytes(server::number_in(backup, "bytes_total")),
              server::text_in(backup, "pause_ms") + " ms",
              server::text_in(backup, "error")});
  }
  return rows.text();
}

std::string print_deleted_backup(const boost::json::value& answer) {
  return "the backup " + server::text_in(answer.as_object(), "deleted")
         + " was deleted\n";
}

} // namespace troupe::admin
