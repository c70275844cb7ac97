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

std::string print_backup_schedule(const boost::json::value& answer) {
  const auto& status = answer.as_object();
  std::string text;
  const auto add_line = [&](const std::string& name, const std::string& value) {
    if (!value.empty())
      text += name + ": " + server::printable(value) + '\n';
  };
  const auto schedule = server::text_in(status, "schedule");
  add_line("schedule", schedule.empty()
                         ? std::string{"none; set backup.schedule"}
                         : schedule + ", keeping "
                             + server::text_in(status, "keep") + " in "
                             + server::text_in(status, "target"));
  add_line("state",
           server::text_in(status, "state")
             + (status.at("overdue").as_bool() ? ", and overdue" : ""));
  add_line("next run due", server::text_in(status, "next_at"));
  if (const auto* run = status.at("running").if_object()) {
    add_line("running", server::text_in(*run, "backup") + " on node "
                          + server::text_in(*run, "node"));
    if (const auto bytes = server::number_in(*run, "bytes"); bytes != 0)
      add_line("uploaded", server::print_bytes(bytes));
  }
  if (server::number_in(status, "failures") != 0)
    add_line("failed attempts", server::text_in(status, "failures"));
  add_line("error", server::text_in(status, "error"));
  if (server::number_in(status, "pending_deletions") != 0)
    add_line("pending deletions", server::text_in(status, "pending_deletions"));
  const auto& backups = status.at("backups").as_array();
  if (backups.empty())
    return text;
  server::table rows({"backup", "node", "started", "size"});
  for (const auto& one : backups) {
    const auto& backup = one.as_object();
    rows.add({server::text_in(backup, "backup"),
              server::text_in(backup, "node"),
              server::text_in(backup, "started_at"),
              server::print_bytes(server::number_in(backup, "bytes"))});
  }
  return text + '\n' + rows.text();
}

std::string print_deleted_backup(const boost::json::value& answer) {
  return "the backup " + server::text_in(answer.as_object(), "deleted")
         + " was deleted\n";
}

} // namespace troupe::admin
