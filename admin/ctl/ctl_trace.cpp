#include "admin/ctl/ctl_trace.hpp"

#include "config/text.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <algorithm>
#include <cstdio>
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

int show_trace(const ctl_exchange& ask, const json::object& with,
               bool as_json) {
  constexpr std::chrono::milliseconds often{200};
  auto next = with;
  const bool follows = !server::text_in(with, "follow").empty();
  for (;;) {
    const auto answer = ask(next);
    if (const auto* why = std::get_if<ctl_failure>(&answer))
      return tell_failure(*why);
    const auto& got = std::get<json::value>(answer).as_object();
    const auto text = server::text_in(got, "text");
    const bool last = text.empty() && !(follows && got.at("running").as_bool());
    // The lines are JSON, for programs as well as for people.
    static_cast<void>(as_json);
    const auto shown = server::printable_json(text);
    std::fwrite(shown.data(), 1, shown.size(), stdout);
    if (std::fflush(stdout) != 0)
      return server::exit_failure; // nobody reads any more
    if (last)
      return server::exit_success;
    next["from"] = std::to_string(server::number_in(got, "next"));
    if (text.empty())
      std::this_thread::sleep_for(often);
  }
}

} // namespace troupe::admin
