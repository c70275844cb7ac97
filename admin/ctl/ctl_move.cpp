#include "admin/ctl/ctl_move.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "admin/ctl/ctl_move_run.hpp"
#include "admin/move/move_operations.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/join.hpp>

#include <algorithm>
#include <cstdio>

namespace troupe::admin {

namespace {
namespace move_commands {

namespace json = boost::json;
using server::number_in;
using server::text_in;

constexpr std::size_t named_max = 10; ///< of the clients of one kind

std::string print_report(const json::value& answer) {
  const auto& report = answer.as_object();
  const bool is_dry_run = report.contains("to_move");
  auto text =
    (is_dry_run ? "Clients to move: " + text_in(report, "to_move")
                : "Sessions moved: " + text_in(report, "moved") + ", with "
                    + text_in(report, "messages") + " messages")
    + ". Already there: " + text_in(report, "already") + ". Without a session: "
    + text_in(report, "no_session") + ". Unknown: " + text_in(report, "unknown")
    + (is_dry_run ? ". Would fail: " : ". Failed: ") + text_in(report, "failed")
    + ".\n";
  const auto name_some = [&](std::string_view list, const char* title) {
    auto ids = server::texts_in(report, list);
    const bool has_more = ids.size() > named_max;
    ids.resize(std::min(ids.size(), named_max));
    if (!ids.empty())
      text += title + server::printable(boost::algorithm::join(ids, ", "))
              + (has_more ? ", and more, which --json lists.\n" : ".\n");
  };
  name_some("no_session_ids", "Neither broker has a session of these clients, "
                              "so no message waits for them: ");
  name_some("unknown_ids",
            "Neither broker knows these client IDs, so check their spelling: ");
  if (is_dry_run)
    text += "This was a dry run, so nothing has changed.\n";
  if (number_in(report, "dead_letters") != 0)
    text += "Dead letters: " + text_in(report, "dead_letters")
            + "; see troupe ctl dead-letters show sessions.\n";
  if (report.contains("saved"))
    text += "The subscriptions are saved in "
            + server::printable(text_in(report, "saved")) + ".\n";
  return text;
}

std::string print_other_broker(const json::object& other) {
  const auto link = text_in(other, "link_error");
  const auto text = link.empty()
                      ? "The link works.\n"
                      : "The link is down: " + server::printable(link) + ".\n";
  if (other.contains("api_error"))
    return text + "What waits at the other broker is not known: "
           + server::printable(text_in(other, "api_error")) + ".\n";
  // EMQX renews a session's figures only every 30 seconds, so only the link's
  // probe can show that its queue is empty.
  const auto queued = link.empty() || number_in(other, "link_queue") != 0
                        ? text_in(other, "link_queue")
                        : std::string{"an unknown number of"};
  return text + "Still at the other broker: " + text_in(other, "sessions")
         + " sessions, " + text_in(other, "delayed") + " delayed messages, and "
         + queued + " messages for the link.\n";
}

std::string print_branches(const json::value& answer) {
  server::table rows({"branch", "devices", "here", "other broker", "no session",
                      "unknown", "failed", "last action", "updated"});
  for (const auto& one : answer.at("branches").as_array()) {
    std::vector<std::string> cells;
    for (const auto* key : {"name", "devices", "here", "there", "no_session",
                            "unknown", "failed", "last_action", "updated_at"})
      cells.push_back(text_in(one.as_object(), key));
    rows.add(std::move(cells));
  }
  const auto& all = answer.as_object();
  const auto* other = all.if_contains("other_broker");
  return rows.text() + text_in(all, "here") + " of " + text_in(all, "devices")
         + " devices are on this broker.\n"
         + (other != nullptr ? print_other_broker(other->as_object()) : "");
}

template <bool Takes>
int hand_over_list(const ctl_exchange& ask, const json::object& with,
                   bool as_json) try {
  const bool is_dry_run = text_in(with, "dry_run") == "true";
  move_run run{ask, with, Takes ? "take" : "back"};
  if (Takes)
    run.read_subscriptions();
  run.check();
  run.remember(Takes);
  if (text_in(with, "ignore_unlinked") != "true")
    run.demand_linked_topics();
  const auto saved = Takes && !is_dry_run ? run.save_subscriptions() : "";
  auto report = run.go_through_branches();
  if (!saved.empty())
    report["saved"] = saved;
  std::fputs(answer_text(report, as_json, print_report).c_str(), stdout);
  if (number_in(report, "failed") != 0)
    return tell_failure(
      {server::exit_failure,
       "some sessions cannot move yet; remove the causes, and "
       "run the command again before these clients connect"});
  if (number_in(report, "unknown") != 0
      && text_in(with, "ignore_unknown") != "true")
    return tell_failure({server::exit_failure,
                         "some client IDs are unknown; correct them, or add "
                         "--ignore-unknown if their devices are offline and "
                         "keep no session"});
  if (Takes && !is_dry_run)
    run.remember(false);
  return server::exit_success;
} catch (const ctl_failure& why) {
  return tell_failure(why);
}

int show_branches(const ctl_exchange& ask, const json::object& with,
                  bool as_json) try {
  if (with.contains("forget")) {
    const auto gone = ask({{"step", "forget"}, {"branch", with.at("forget")}});
    if (const auto* why = std::get_if<ctl_failure>(&gone))
      return tell_failure(*why);
  }
  if (with.contains("file")) {
    move_run run{ask, with, "count"};
    run.check();
    run.go_through_branches();
  }
  const auto reply_to = [&](const json::object& step) {
    auto answer = ask(step);
    if (const auto* why = std::get_if<ctl_failure>(&answer))
      throw ctl_failure{*why};
    return std::get<json::value>(std::move(answer));
  };
  auto status = reply_to({});
  if (status.at("configured") == true)
    status.as_object()["other_broker"] = reply_to({{"step", "probe"}});
  std::fputs(answer_text(status, as_json, print_branches).c_str(), stdout);
  return server::exit_success;
} catch (const ctl_failure& why) {
  return tell_failure(why);
}

base::result<operation> translate_step(const json::object& with) {
  const auto step = text_in(with, "step");
  const auto& handler = step == "subscriptions"
                          ? runs<ops::list_remote_subscriptions>
                        : step == "check"     ? runs<ops::check_moved_devices>
                        : step == "begin"     ? runs<ops::begin_branch>
                        : step == "forget"    ? runs<ops::forget_branch>
                        : step == "probe"     ? runs<ops::probe_move>
                        : step == "hand over" ? runs<ops::hand_over>
                                              : runs<ops::show_move>;
  return handler.translate(with);
}

constexpr ctl_argument take_arguments[] = {
  {"FILE", "file",
   "A client ID in each line, or a CSV file with the column clientid, and "
   "perhaps branch"},
  {"--namespace", "tenant",
   "The tenant that all clients of the list belong to"},
  encoding_option,
  {"--any-node", "any_node",
   "Use only move.server, even if EMQX is a cluster, which may then drop a "
   "message that is published during the hand-over",
   ctl_argument::kind::flag},
  {"--dry-run", "dry_run",
   "Check and count the clients, and change nothing. For take, also list their "
   "subscriptions, which a take within an hour then need not do",
   ctl_argument::kind::flag},
  {"--ignore-unknown", "ignore_unknown",
   "Succeed even if neither broker knows some client IDs",
   ctl_argument::kind::flag},
  groups_option,
  {"--ignore-unlinked", "ignore_unlinked",
   "Also move clients with subscriptions that move.topics does not cover",
   ctl_argument::kind::flag},
  {"--save", "save",
   "The file to which the subscriptions are appended; by default "
   "FILE.subscriptions.jsonl"}};
constexpr ctl_argument status_arguments[] = {
  {"[FILE]", "file", "Count the branches of this list again first"},
  {"--forget", "forget", "Remove this branch from the status first"},
  encoding_option};
constexpr ctl_handler handover_steps{&ops::hand_over::traits, &translate_step};

constexpr ctl_command all[] = {
  checks_file({"move take",
               "Move the listed clients' sessions here from the other broker",
               take_arguments, handover_steps, print_report, nullptr,
               hand_over_list<true>}),
  checks_file({"move back",
               "Move the listed clients' sessions back to the other broker",
               std::span{take_arguments}.first(7), handover_steps, print_report,
               nullptr, hand_over_list<false>}),
  {"move status",
   "Show the devices of each branch on either broker, and test the link",
   status_arguments,
   {&ops::show_move::traits, &translate_step},
   print_branches,
   nullptr,
   show_branches},
};

} // namespace move_commands
} // namespace

std::span<const ctl_command> ctl_move_commands() { return move_commands::all; }

} // namespace troupe::admin
