#include "admin/ctl/ctl_upgrade.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <chrono>
#include <cstdio>
#include <thread>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr const char* last_result_key = "last";

int exit_code_of_verification(const json::object& status, bool has_started) {
  const auto* last = status.at("last").if_object();
  if (last == nullptr || (has_started && !status.at("error").is_null()))
    return server::exit_unavailable;
  const auto result = server::text_in(*last, "result");
  if (result == "equal")
    return server::exit_success;
  return result == "differs" ? server::exit_failure : server::exit_unavailable;
}

} // namespace

std::string print_cluster_version(const json::value& answer) {
  const auto& status = answer.as_object();
  server::table nodes({"node", "program", "offers", "data"});
  for (const auto& each : status.at("nodes").as_array()) {
    const auto& node = each.as_object();
    const auto name = server::text_in(node, "node");
    if (node.at("answered").as_bool())
      nodes.add({name, server::text_in(node, "program"),
                 server::text_in(node, "min_version") + " to "
                   + server::text_in(node, "max_version"),
                 server::text_in(node, "data_version")});
    else
      nodes.add({name, "no answer", "", ""});
  }
  return server::printable(server::text_in(status, "text")) + "\n\n"
         + nodes.text();
}

base::result<operation> translate_verify(const json::object& with) {
  if (with.contains(last_result_key))
    return operation{ops::show_verification{}};
  return operation{ops::start_verification{}};
}

int follow_verification(const ctl_exchange& ask, const json::object& with,
                        bool as_json) {
  const bool starts = !with.contains(last_result_key);
  auto request = with;
  while (true) {
    const auto answer = ask(request);
    if (const auto* why = std::get_if<ctl_failure>(&answer))
      return tell_failure(*why);
    const auto& got = std::get<json::value>(answer);
    if (!starts || got.at("running").is_null()) {
      std::fputs(answer_text(got, as_json, print_verification).c_str(), stdout);
      return exit_code_of_verification(got.as_object(), starts);
    }
    request[last_result_key] = "true";
    std::this_thread::sleep_for(std::chrono::milliseconds{250});
  }
}

std::string print_verification(const json::value& answer) {
  const auto& status = answer.as_object();
  std::string text;
  const auto add_line = [&](const std::string& line) {
    text += server::printable(line) + '\n';
  };
  if (const auto* running = status.at("running").if_object())
    add_line("node " + server::text_in(*running, "node") + " has compared "
             + server::text_in(*running, "shards_done") + " of "
             + server::text_in(*running, "shards") + " shards so far");
  if (!status.at("error").is_null())
    add_line(server::text_in(status, "error"));
  if (const auto* last = status.at("last").if_object())
    add_line(server::text_in(*last, "finished_at") + ": "
             + server::text_in(*last, "text"));
  else
    add_line("no verification has finished yet");
  return text;
}

} // namespace troupe::admin
