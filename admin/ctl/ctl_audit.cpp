#include "admin/ctl/ctl_audit.hpp"

#include "admin/ctl/ctl_lists.hpp"
#include "admin/operations/audit/audit.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace {
namespace audit_commands {

/// The entry's detail, or else the name of what it has changed.
std::string detail_of(const boost::json::object& entry) {
  auto found = server::text_in(entry, "detail");
  if (const auto* after = entry.if_contains("after");
      after != nullptr && after->is_object())
    for (const auto* key : {"device", "name", "username", "user_id", "path",
                            "id", "who", "topic", "backup"})
      if (found.empty())
        found = server::text_in(after->get_object(), key);
  return server::shortened(found, 120);
}

std::string print_entries(const boost::json::value& answer) {
  server::table rows({"at", "kind", "who", "namespace", "method", "path",
                      "detail", "status", "count"});
  for (const auto& row : answer.at("data").as_array()) {
    const auto cell = [&row](std::string_view key) {
      return server::shortened(server::text_in(row.as_object(), key), 120);
    };
    rows.add({cell("at"), cell("kind"), cell("who"), cell("namespace"),
              cell("method"), cell("path"), detail_of(row.as_object()),
              cell("status"), cell("count")});
  }
  auto printed = rows.text();
  if (const auto& meta = answer.at("meta").as_object(); meta.contains("cursor"))
    printed += "Show older entries with --cursor "
               + server::text_in(meta, "cursor") + '\n';
  if (answer.at("meta").as_object().contains("partial"))
    printed += "Shard 0 is unavailable, so only the latest entries that this "
               "node knows were searched.\n";
  return printed;
}

std::string print_chains(const boost::json::value& answer) {
  server::table rows({"chain", "entries", "size", "limit", "oldest", "hash"});
  for (const auto& one : answer.at("chains").as_array()) {
    const auto& row = one.as_object();
    rows.add({server::text_in(row, "name"), server::text_in(row, "entries"),
              server::print_bytes(server::number_in(row, "bytes")),
              server::print_bytes(server::number_in(row, "max_bytes")),
              server::text_in(row, "oldest_at"), server::text_in(row, "hash")});
  }
  return rows.text();
}

std::string print_limits(const boost::json::value& answer) {
  const auto& limits = answer.as_object();
  return "Entries are kept for " + server::text_in(limits, "retention")
         + ". An administrative chain may have "
         + server::text_in(limits, "max_size") + ", and a frequent one "
         + server::text_in(limits, "frequent_size") + ".\n";
}

std::string print_sizes(const boost::json::value& answer) {
  return print_limits(answer) + "Entries of this node that are not stored: "
         + server::text_in(answer.as_object(), "waiting") + " waiting, "
         + server::text_in(answer.as_object(), "dropped") + " dropped.\n"
         + print_chains(answer);
}

std::string print_verdict(const boost::json::value& answer) {
  return print_chains(answer) + "All "
         + server::text_in(answer.as_object(), "entries")
         + " entries are unchanged. Keep these hashes elsewhere, and pass them "
           "to --anchor next time.\n";
}

constexpr ctl_argument list_arguments[] = {
  {"--who", "who", "Only callers whose name contains this text"},
  {"--device", "device", "Only entries about this device or client ID"},
  {"--since", "since",
   "The earliest time, such as 2026-07-01T18:00+08:00, or 7d for a week ago"},
  {"--until", "until", "The latest time"},
  {"--kind", "kinds", "Only these kinds, such as change,command"},
  {"--namespace", "tenant", "Only the callers of this tenant"},
  {"--path", "path", "Only paths and commands that contain this text"},
  {"--cursor", "cursor", "Continue where an earlier command has ended"},
  limit_option};
constexpr ctl_argument set_arguments[] = {
  {"--retention", "retention",
   "How long entries are kept; 180d at first. Older ones are removed at once"},
  {"--max-size", "max_size",
   "The most that each tenant's changes, and its logins, may take; 4GB at "
   "first"},
  {"--frequent-size", "frequent_size",
   "Each tenant's quota for each sort of frequent entries; 64MB at first"}};
constexpr ctl_argument verify_arguments[] = {
  {"--anchor", "anchors",
   "Hashes of earlier entries that the log must have, separated by commas"}};

constexpr ctl_command all[] = {
  {"audit list", "Search the audit log, the newest entry first", list_arguments,
   runs<ops::list_audit>, print_entries},
  {"audit status",
   "Show the limits and the size of the audit log",
   {},
   runs<ops::show_audit_status>,
   print_sizes},
  {"audit set", "Change the limits of the audit log in the whole cluster",
   set_arguments, runs<ops::set_audit_limits>, print_limits},
  {"audit verify", "Check that no entry was changed or removed",
   verify_arguments, runs<ops::verify_audit>, print_verdict},
};

} // namespace audit_commands
} // namespace

std::span<const ctl_command> ctl_audit_commands() {
  return audit_commands::all;
}

} // namespace troupe::admin
