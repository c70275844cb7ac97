#include "admin/ctl/ctl_backlog.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

namespace troupe::admin {

namespace json = boost::json;

// ---- backlog ---------------------------------------------------------------

std::string print_backlog(const json::value& answer) {
  server::table rows({"client furthest behind", "shard", "filter number",
                      "messages", "bytes", ""});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    const auto* group = x.if_contains("group");
    rows.add({!x.at("clientid").is_null() ? server::text_in(x, "clientid")
              : group != nullptr && group->is_string()
                ? server::text_in(x, "group")
                : "(a group; see groups list)",
              server::text_in(x, "shard"), server::text_in(x, "filter"),
              server::text_in(x, "messages"),
              server::print_bytes(server::number_in(x, "bytes")),
              x.at("refused").as_bool() ? "new messages are refused" : ""});
  }
  auto text =
    rows.text()
    + "\nThese figures are renewed once in each storage.sweep_interval.\n";
  if (answer.as_array().empty())
    return text;
  return text
         + "A row is one filter in one shard. Other clients and rules with "
           "that filter\nmay wait for the same messages, and are not listed.\n";
}

// ---- groups ----------------------------------------------------------------

namespace {

std::string lag_in(const json::object& row) {
  return server::print_duration(
    static_cast<std::uint64_t>(row.at("lag_seconds").to_number<double>()));
}

} // namespace

std::string print_groups(const json::value& answer) {
  server::table groups({"group", "durable members", "declared", "handed out",
                        "stored messages", "oldest", ""});
  server::table members({"group", "member", "node", "unacknowledged", "queued",
                         "oldest", "per second"});
  bool has_members = false;
  std::string silent;
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    const auto grace_s = server::number_in(x, "grace_seconds");
    groups.add(
      {server::text_in(x, "group"), server::text_in(x, "members"),
       x.at("declared").as_bool() ? "yes" : "no", server::text_in(x, "leased"),
       server::text_in(x, "backlog"), lag_in(x),
       grace_s == 0
         ? ""
         : "waits " + server::print_duration(grace_s) + " for a member"});
    if (const auto* nodes = x.if_contains("missing"))
      silent = "\nThe members on these nodes are missing: "
               + server::printable(json::serialize(*nodes)) + '\n';
    for (const auto& consumer : x.at("consumer_list").as_array()) {
      const auto& member = consumer.as_object();
      members.add(
        {server::text_in(x, "group"), server::text_in(member, "clientid"),
         server::text_in(member, "node"),
         server::text_in(member, "unacknowledged"),
         server::text_in(member, "queued"), lag_in(member),
         fmt::format("{:.1f}", member.at("rate").to_number<double>())});
      has_members = true;
    }
  }
  return groups.text() + (has_members ? '\n' + members.text() : "") + silent;
}

std::string print_group(const json::value& answer) {
  const auto& x = answer.as_object();
  if (const auto* was = x.if_contains("was_declared");
      was != nullptr && !was->as_bool())
    return server::text_in(x, "group")
           + " was not declared, so nothing has changed; troupe ctl groups "
             "list "
             "shows the names\n";
  return server::text_in(x, "group")
         + (x.at("declared").as_bool()
              ? " stores its messages from now on, even without members\n"
              : " is no longer declared; it ends with its last member\n");
}

} // namespace troupe::admin
