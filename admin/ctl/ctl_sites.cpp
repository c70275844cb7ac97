#include "admin/ctl/ctl_sites.hpp"

#include "admin/operations/sites.hpp"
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
    return operation{ops::show_sites{}};
  auto site = server::text_in(with, "site");
  if (!with.contains("cancel"))
    return operation{ops::switch_site{std::move(site)}};
  return operation{ops::cancel_site_switch{std::move(site)}};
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
  for (std::string shown;; request[progress_key] = "true") {
    const auto answer = ask(request);
    if (const auto* why = std::get_if<ctl_failure>(&answer))
      return tell_failure(*why);
    const auto& status = std::get<json::value>(answer);
    if (!with.contains("wait") || status.at("switch").is_null())
      return report_switch(status, with, as_json);
    if (auto text = print_text(status); !as_json && text != shown) {
      std::fputs(text.c_str(), stderr);
      shown = std::move(text);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{250});
  }
}

constexpr ctl_argument switch_arguments[] = {
  {"[SITE]", "site", "The site that is to become active"},
  {"--wait", "wait", "Wait until the switchover has ended",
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
  {"site switch", "Make the standby site active without losing anything",
   switch_arguments, switch_handler, print_text, nullptr, follow_switch},
  {"site promote",
   "Preview or force the promotion of this node after the active site is lost",
   promote_arguments, promote_handler, print_text},
};

} // namespace site_commands
} // namespace

std::span<const ctl_command> ctl_site_commands() { return site_commands::all; }

} // namespace troupe::admin
