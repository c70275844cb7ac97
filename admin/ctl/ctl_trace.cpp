#include "admin/ctl/ctl_trace.hpp"

#include "admin/ctl/ctl_nodes.hpp"
#include "admin/operations/node_replies.hpp"
#include "config/text.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <cstdio>
#include <deque>
#include <sstream>
#include <thread>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::uint64_t size_max = std::uint64_t{16} << 30;
constexpr std::chrono::hours lasts_max{24 * 7};

base::error usage(std::string text) {
  return {base::error_kind::invalid, std::move(text)};
}

/// Exactly one of the options says what is followed.
std::optional<base::error> take_kind(const json::object& with,
                                     ops::start_trace& to) {
  std::size_t found = 0;
  for (std::size_t i = 0; i < ops::trace_target_names.size(); ++i)
    if (auto value = server::text_in(with, ops::trace_target_names.at(i));
        !value.empty()) {
      ++found;
      to.target = static_cast<ops::trace_target>(i);
      to.follows = std::move(value);
    }
  if (found == 1)
    return std::nullopt;
  return usage("give exactly one of --client, --topic, --address, --user and "
               "--rule to say what to trace");
}

std::optional<base::error> take_limits(const json::object& with,
                                       ops::start_trace& to) {
  if (const auto text = server::text_in(with, "for"); !text.empty()) {
    const auto read = config::read_duration(text);
    if (!read || read->count() <= 0 || *read > lasts_max)
      return usage('"' + server::printable(text)
                   + "\" is not valid for --for: give a duration of up to 7d, "
                     "such as 10m");
    to.duration_ms = read->count();
  }
  if (const auto text = server::text_in(with, "size"); !text.empty()) {
    const auto read = config::read_bytes(text);
    if (!read || read->count < 4'096 || read->count > size_max)
      return usage('"' + server::printable(text)
                   + "\" is not valid for --size: give a size from 4KB to "
                     "16GB, such as 128MB");
    to.size_max = read->count;
  }
  if (const auto text = server::text_in(with, "payload_limit"); !text.empty()) {
    const auto read = config::read_bytes(text);
    if (!read || read->count > 1'048'576)
      return usage(
        '"' + server::printable(text)
        + "\" is not valid for --payload-limit: give a size of up to 1MB");
    to.payload_max = read->count;
  }
  if (const auto text = server::text_in(with, "payload"); !text.empty()) {
    const auto& names = actors::trace_payload_names;
    const auto at = std::find(names.begin(), names.end(), text);
    if (at == names.end())
      return usage('"' + server::printable(text)
                   + "\" is not valid for --payload: give none, text or hex");
    to.payload = static_cast<actors::trace_payload>(at - names.begin());
  }
  return std::nullopt;
}

/// Reads the trace of one node, part by part.
struct trace_reader {
  json::object request;
  std::deque<std::string> lines{};
  bool has_ended = false;

  void take(const json::object& part) {
    std::istringstream text{server::text_in(part, "text")};
    for (std::string line; std::getline(text, line);)
      lines.push_back(line + '\n');
    request["from"] = std::to_string(server::number_in(part, "next"));
    has_ended = lines.empty()
                && !(request.contains("follow")
                     && server::text_in(part, "running") == "true");
  }
};

/// Prints lines until a reader needs its next part. Each line begins with its
/// time, so the texts sort by it. @returns whether there was a line.
bool print_in_order(std::vector<trace_reader>& readers) {
  for (;;) {
    std::deque<std::string>* earliest = nullptr;
    for (auto& one : readers)
      if (!one.lines.empty()
          && (earliest == nullptr || one.lines.front() < earliest->front()))
        earliest = &one.lines;
    if (earliest == nullptr)
      return false;
    std::fputs(server::printable_json(earliest->front()).c_str(), stdout);
    earliest->pop_front();
    if (earliest->empty())
      return true;
  }
}

} // namespace

base::result<ops::start_trace> read_trace(const json::object& with) {
  ops::start_trace request{server::text_in(with, "name")};
  if (auto wrong = take_kind(with, request))
    return std::move(*wrong);
  if (auto wrong = take_limits(with, request))
    return std::move(*wrong);
  return request;
}

std::string print_trace_started(const json::value& answer) {
  const auto& x = answer.as_object();
  return "tracing to " + server::printable(server::text_in(x, "file")) + " for "
         + server::print_duration(server::number_in(x, "seconds")) + "\n";
}

std::string print_trace_stopped(const json::value& answer) {
  return "trace "
         + server::printable(server::text_in(answer.as_object(), "name"))
         + " has ended; its file is kept until you run troupe ctl trace "
           "delete\n";
}

std::string print_trace_deleted(const json::value& answer) {
  return "trace "
         + server::printable(server::text_in(answer.as_object(), "name"))
         + " and its file were deleted\n";
}

std::string print_traces(const json::value& answer) {
  server::table rows(
    {"trace", "status", "follows", "", "size", "lost", "left"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    const bool running = server::text_in(x, "status") == "running";
    rows.add({server::text_in(x, "name"),
              running ? "running" : server::text_in(x, "ended"),
              server::text_in(x, "type"), server::text_in(x, "follows"),
              server::print_bytes(server::number_in(x, "bytes")),
              server::text_in(x, "lines_lost"),
              running
                ? server::print_duration(server::number_in(x, "seconds_left"))
                : ""});
  }
  return rows.text();
}

std::string print_trace(const json::value& answer) {
  return server::printable_json(server::text_in(answer.as_object(), "text"));
}

int show_trace(const ctl_exchange& ask, const json::object& with, bool) {
  // The lines are JSON, for programs as well as for people.
  const auto first = ask(with);
  if (const auto* why = std::get_if<ctl_failure>(&first))
    return tell_failure(*why);
  const auto& got = std::get<json::value>(first);
  std::vector<trace_reader> readers;
  for (const auto& part :
       has_nodes(got) ? got.at("data").as_array() : json::array(1, got)) {
    readers.push_back({with});
    if (has_nodes(got))
      readers.back().request["ask_node"] = part.at("node");
    readers.back().take(part.as_object());
  }
  auto missing = missing_in(got);
  while (!readers.empty()) {
    const bool was_idle = !print_in_order(readers);
    if (std::fflush(stdout) != 0)
      return server::exit_failure; // nobody reads any more
    std::erase_if(readers, [](const auto& one) { return one.has_ended; });
    if (was_idle && !readers.empty())
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
    for (auto& reader : readers) {
      if (!reader.lines.empty())
        continue;
      const auto answer = ask(reader.request);
      const auto* why = std::get_if<ctl_failure>(&answer);
      if (why != nullptr && !has_nodes(got))
        return tell_failure(*why);
      // The device of a node that has failed comes to another one.
      reader.take(why != nullptr ? json::object{}
                                 : std::get<json::value>(answer).as_object());
      if (why != nullptr)
        missing += (missing.empty() ? "" : "\n") + why->text;
    }
  }
  return missing.empty() ? server::exit_success
                         : tell_failure({server::exit_unavailable, missing});
}

} // namespace troupe::admin
