#include "admin/ctl/ctl_sites.hpp"

#include "admin/operations/cluster/sites.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <thread>

namespace troupe::admin {

namespace {
namespace site_commands {

namespace json = boost::json;

/// Marks the requests with which `--wait` reads the progress.
constexpr const char* progress_key = "progress";
/// How long `--wait` waits for stalled shards, and for the new site to open.
constexpr std::chrono::seconds stall_timeout{10};
constexpr std::chrono::seconds opening_timeout{60};

std::string print_text(const json::value& answer) {
  return server::printable(server::text_in(answer.as_object(), "text")) + '\n';
}

std::string print_status(const json::value& answer) {
  const auto& nodes = answer.at("nodes").as_array();
  if (nodes.empty())
    return print_text(answer);
  server::table rows({"node", "site", "role", "up", "lag", "recovery point"});
  for (const auto& one : nodes) {
    const auto& node = one.as_object();
    const auto lag_ms = static_cast<double>(server::number_in(node, "lag_ms"));
    rows.add(
      {server::text_in(node, "node"), server::text_in(node, "site"),
       server::text_in(node, "role"), node.at("up").as_bool() ? "yes" : "no",
       node.at("lag_ms").is_null() ? std::string{}
                                   : fmt::format("{:.1f} s", lag_ms / 1'000),
       server::text_in(node, "recovery_point")});
  }
  return print_text(answer) + '\n' + rows.text();
}

base::result<operation> translate_switch(const json::object& with) {
  if (with.contains(progress_key))
    return operation{ops::show_switch_progress{}};
  auto site = server::text_in(with, "site");
  if (with.contains("cancel"))
    return operation{ops::cancel_site_switch{std::move(site)}};
  if (with.contains("force"))
    return operation{ops::force_site_switch{std::move(site)}};
  return operation{ops::switch_site{std::move(site)}};
}

base::result<operation> translate_promote(const json::object& with) {
  if (with.contains("accept_loss"))
    return operation{ops::promote_site{server::text_in(with, "will_hold")}};
  return operation{ops::preview_promotion{}};
}

int report_switch(const json::value& status, const json::object& with,
                  bool as_json) {
  const auto site = server::text_in(with, "site");
  const bool has_waited = with.contains("wait") && !with.contains("cancel");
  const bool is_complete =
    has_waited && server::text_in(status.as_object(), "active_site") == site;
  // The old site reports its first recovery point only a moment later.
  auto text = is_complete ? "the switchover is complete, and the site " + site
                              + " is active\n"
                          : print_text(status);
  if (as_json)
    text = server::printable_json(json::serialize(status)) + '\n';
  std::fputs(text.c_str(), stdout);
  if (!has_waited || is_complete)
    return server::exit_success;
  return tell_failure({server::exit_failure, "the switchover was cancelled"});
}

int follow_switch(const ctl_exchange& ask, const json::object& with,
                  bool as_json) {
  auto request = with;
  auto unhindered_at = std::chrono::steady_clock::now();
  for (std::string shown;; request[progress_key] = "true") {
    const auto answer = ask(request);
    if (const auto* why = std::get_if<ctl_failure>(&answer))
      return tell_failure(*why);
    const auto& status = std::get<json::value>(answer);
    const auto* running = status.at("switch").if_object();
    const auto closed = server::text_in(status.as_object(), "closed");
    if (!with.contains("wait") || (running == nullptr && closed.empty()))
      return report_switch(status, with, as_json);
    const auto now = std::chrono::steady_clock::now();
    if (running != nullptr
        && server::number_in(*running, "shards_stalled") == 0)
      unhindered_at = now;
    if (running != nullptr && now - unhindered_at > stall_timeout)
      return tell_failure({server::exit_unavailable,
                           server::text_in(status.as_object(), "text")});
    if (now - unhindered_at > opening_timeout)
      return tell_failure(
        {server::exit_unavailable, "the switchover has ended, but " + closed
                                     + ": see troupe ctl cluster status"});
    if (auto text = print_text(status);
        !as_json && running != nullptr && text != shown) {
      std::fputs(text.c_str(), stderr);
      shown = std::move(text);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{250});
  }
}

std::string print_check(const json::value& answer) {
  auto text = print_text(answer);
  for (const std::string kind : {"problem", "warning"})
    for (const auto& finding : answer.at(kind + 's').as_array())
      text +=
        kind + ": " + server::printable(finding.as_string().c_str()) + '\n';
  return text;
}

int report_check(const ctl_exchange& ask, const json::object& with,
                 bool as_json) {
  const auto answer = ask(with);
  if (const auto* why = std::get_if<ctl_failure>(&answer))
    return tell_failure(*why);
  const auto& found = std::get<json::value>(answer);
  std::fputs(answer_text(found, as_json, print_check).c_str(), stdout);
  return found.at("ready").as_bool() ? server::exit_success
                                     : server::exit_failure;
}

constexpr ctl_argument switch_arguments[] = {
  {"[SITE]", "site", "The site that is to become active"},
  {"--wait", "wait",
   "Wait until the switchover has ended and clients are served",
   ctl_argument::kind::flag},
  {"--force", "force", "Switch although the sites differ or a connector fails",
   ctl_argument::kind::flag},
  {"--cancel", "cancel", "Cancel the switchover, and move its shards back",
   ctl_argument::kind::flag}};
constexpr ctl_argument promote_arguments[] = {
  {"--accept-loss", "accept_loss",
   "Promote this node, and give up what its recovery point does not cover",
   ctl_argument::kind::flag},
  {"--will-hold", "will_hold",
   "Publish the Wills of clients only if these have not returned after this "
   "time; 10m by default"}};

constexpr ctl_handler switch_handler{&ops::switch_site::traits,
                                     &translate_switch};
constexpr ctl_handler promote_handler{&ops::promote_site::traits,
                                      &translate_promote};

constexpr ctl_command all[] = {
  {"site status",
   "Show the active site, and the recovery point of each standby node",
   {},
   runs<ops::show_sites>,
   print_status},
  {"site check",
   "Compare the sites, and try the connectors from the standby site",
   {},
   runs<ops::check_site>,
   print_check,
   nullptr,
   report_check},
  {"site switch", "Make the standby site active without losing anything",
   switch_arguments, switch_handler, print_text, nullptr, follow_switch},
  {"site promote",
   "Preview or force the promotion of this node after the other site is lost",
   promote_arguments, promote_handler, print_text},
  {"site rejoin",
   "Set the data of this superseded node aside, and join the promoted site",
   {},
   runs<ops::rejoin_site>,
   print_text},
};

} // namespace site_commands
} // namespace

std::span<const ctl_command> ctl_site_commands() { return site_commands::all; }

} // namespace troupe::admin
