#include "admin/ctl/ctl_drain.hpp"

#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <set>
#include <thread>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// The argument that marks a poll of `--wait`. It is not on the command line.
constexpr const char* poll_key = "poll";
constexpr const char* until_safe_key = "until_safe";
/// After this many polls, `--wait` accepts that a drained node cannot stop.
constexpr unsigned doubts_max = 12;
/// `--wait` gives up when a node has missed this many polls in a row. A node
/// that moves many clients may be too busy to reply to one in time.
constexpr unsigned misses_max = 10;
constexpr std::chrono::milliseconds drain_poll_interval{250};

template <class Start>
base::result<operation> translate_start(const json::object& with) {
  std::uint32_t rate = 0;
  if (const auto* text = with.if_contains("rate");
      text != nullptr && !field_codec::decode(*text, rate))
    return ops::invalid(
      "--rate " + ops::in_quotes(server::text_in(with, "rate"))
      + " is not valid; give 1 to " + std::to_string(ops::drain_rate_max)
      + " clients per second");
  return translate_fields<Start>(with);
}

/// Returns the time limit of `--wait`, which is 0 if there is none.
base::result<std::chrono::seconds> read_wait_options(const json::object& with) {
  if (with.contains("cancel")
      && (with.contains("rate") || with.contains("server_reference")
          || with.contains("wait") || with.contains(until_safe_key)))
    return ops::invalid("--cancel cannot be combined with other options");
  if (with.contains(until_safe_key) && with.contains("name"))
    return ops::invalid("--until-safe takes no node name; run it on the node "
                        "that is to stop");
  std::uint32_t seconds = 0;
  if (const auto* text = with.if_contains("timeout")) {
    if (!field_codec::decode(*text, seconds) || seconds == 0)
      return ops::invalid("--timeout "
                          + ops::in_quotes(server::text_in(with, "timeout"))
                          + " is not valid; give a positive number of seconds");
    if (!with.contains("wait") && !with.contains(until_safe_key))
      return ops::invalid("--timeout needs --wait");
  }
  return std::chrono::seconds{seconds};
}

/// The nodes that are active in the status of all nodes.
std::set<std::string> active_nodes(const json::object& status) {
  std::set<std::string> names;
  if (const auto* nodes = status.if_contains("nodes"))
    for (const auto& node : nodes->as_array())
      if (node.at("active").as_bool())
        names.insert(server::text_in(node.as_object(), "node"));
  return names;
}

/// Whether a drain has made the node safe to stop, or all `donors` of a
/// rebalance have moved their share.
bool has_succeeded(const json::object& status, std::set<std::string> donors) {
  const auto* nodes = status.if_contains("nodes");
  if (nodes == nullptr)
    return status.at("safe_to_stop").as_bool();
  for (const auto& node : nodes->as_array())
    if (server::text_in(node.as_object(), "state") == "rebalanced")
      donors.erase(server::text_in(node.as_object(), "node"));
  return donors.empty();
}

/// Whether one of `donors` is missing from the status of all nodes.
bool lacks_donor(const json::object& status,
                 const std::set<std::string>& donors) {
  const auto* unreachable = status.if_contains("unreachable");
  if (unreachable == nullptr)
    return false;
  const auto& names = unreachable->as_array();
  return std::any_of(names.begin(), names.end(), [&](const json::value& name) {
    return donors.contains(name.as_string().c_str());
  });
}

void show_now(const std::string& text) {
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

std::string drain_line(const json::object& status) {
  return server::printable(server::text_in(status, "text")) + '\n';
}

/// `--until-safe`. It polls with a read, so that a wait of hours fills no log.
int drain_until_safe(const ctl_exchange& ask, const json::object& with,
                     std::chrono::seconds timeout, bool as_json) {
  using std::chrono::steady_clock;
  const auto deadline = timeout.count() == 0 ? steady_clock::time_point::max()
                                             : steady_clock::now() + timeout;
  auto poll = with;
  poll[poll_key] = "true";
  std::string shown;
  unsigned misses = 0;
  for (; steady_clock::now() < deadline;
       std::this_thread::sleep_for(std::chrono::seconds{1})) {
    auto answer = ask(poll);
    if (const auto* why = std::get_if<ctl_failure>(&answer)) {
      if (why->code != server::exit_unavailable || ++misses >= misses_max)
        return tell_failure(*why);
      continue;
    }
    misses = 0;
    const auto& got = std::get<json::value>(answer);
    const auto next = server::text_in(got.as_object(), "next");
    if (next == "stop") {
      show_now(answer_text(got, as_json, print_drain));
      return server::exit_success;
    }
    if (next == "drain")
      answer = ask(with);
    // Another node may have been faster, which the next poll explains.
    if (const auto* why = std::get_if<ctl_failure>(&answer)) {
      if (why->code == server::exit_usage)
        return tell_failure(*why);
    } else if (auto line = print_drain(std::get<json::value>(answer));
               std::exchange(shown, line) != line && !as_json) {
      show_now(line);
    }
  }
  return tell_failure({server::exit_unavailable,
                       "the time of --timeout has passed before a stop was "
                       "safe; see troupe ctl cluster status"});
}

} // namespace

base::result<operation> translate_drain(const json::object& with) {
  if (with.contains(poll_key) && with.contains(until_safe_key))
    return operation{ops::await_stop{}};
  if (with.contains(poll_key))
    return translate_fields<ops::show_drain>(with);
  if (with.contains("cancel"))
    return translate_fields<ops::cancel_drain>(with);
  return translate_start<ops::drain_node>(with);
}

base::result<operation> translate_rebalance(const json::object& with) {
  if (with.contains(poll_key))
    return operation{ops::list_drains{}};
  if (with.contains("cancel"))
    return operation{ops::cancel_rebalance{}};
  return translate_start<ops::rebalance_clients>(with);
}

int follow_drain(const ctl_exchange& ask, const json::object& with,
                 bool as_json) {
  using namespace std::chrono_literals;
  using std::chrono::steady_clock;
  const auto timeout = read_wait_options(with);
  if (!timeout)
    return tell_failure(to_failure(timeout.error()));
  if (with.contains(until_safe_key))
    return drain_until_safe(ask, with, *timeout, as_json);
  const bool waits = with.contains("wait");
  const auto started_at = steady_clock::now();
  auto request = with;
  std::set<std::string> donors;
  std::string shown;
  unsigned doubts = 0;
  unsigned misses = 0;
  for (unsigned round = 0;; ++round) {
    const auto answer = ask(request);
    const bool expired =
      *timeout != 0s && steady_clock::now() - started_at >= *timeout;
    if (const auto* why = std::get_if<ctl_failure>(&answer)) {
      if (round == 0 || expired || why->code != server::exit_unavailable
          || ++misses >= misses_max)
        return tell_failure(*why);
      std::this_thread::sleep_for(drain_poll_interval);
      continue;
    }
    const auto& got = std::get<json::value>(answer);
    const auto& status = got.as_object();
    if (round == 0)
      donors = active_nodes(status);
    misses = lacks_donor(status, donors) ? misses + 1 : 0;
    const bool active =
      status.at("active").as_bool() || (misses != 0 && misses < misses_max);
    // The verdict rests on reports that are up to a second old, so it can be
    // negative for a moment, for example after a change of leader.
    const bool in_doubt = server::text_in(status, "state") == "drained"
                          && !has_succeeded(status, donors)
                          && ++doubts < doubts_max;
    if (!waits || (!active && !in_doubt) || expired) {
      show_now(answer_text(got, as_json, print_drain));
      if (waits && active)
        return tell_failure({server::exit_unavailable,
                             "the time of --timeout has passed, and the work "
                             "goes on; see troupe ctl cluster progress"});
      return !waits || has_succeeded(status, donors) ? server::exit_success
                                                     : server::exit_failure;
    }
    if (!as_json && round % 4 == 0 && drain_line(status) != shown) {
      shown = drain_line(status);
      show_now(shown);
    }
    request[poll_key] = "true";
    std::this_thread::sleep_for(drain_poll_interval);
  }
}

std::string print_drain(const json::value& answer) {
  const auto& status = answer.as_object();
  const auto* nodes = status.if_contains("nodes");
  if (nodes == nullptr)
    return drain_line(status);
  server::table rows(
    {"node", "clients", "process", "state", "moved", "remaining"});
  for (const auto& each : nodes->as_array()) {
    const auto& node = each.as_object();
    rows.add({server::text_in(node, "node"), server::text_in(node, "clients"),
              server::text_in(node, "process"), server::text_in(node, "state"),
              server::text_in(node, "moved"),
              server::text_in(node, "remaining")});
  }
  for (const auto& name : status.at("unreachable").as_array())
    rows.add({name.as_string().c_str(), "", "", "no answer", "", ""});
  return drain_line(status) + '\n' + rows.text();
}

} // namespace troupe::admin
