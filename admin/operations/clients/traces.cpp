#include "admin/operations/clients/traces.hpp"

#include "actors/node.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

using actors::trace_options;

/// Empty for a trace of an earlier start.
std::string_view type_of(const trace_options& x) {
  if (x.wanted.empty())
    return "";
  return shard::is_sink_holder(x.wanted)
           ? "rule"
           : actors::trace_kind_names.at(static_cast<std::size_t>(x.kind));
}

std::string followed_by(const trace_options& x) {
  return shard::is_sink_holder(x.wanted)
           ? x.wanted.substr(1, x.wanted.size() - 2)
           : x.wanted;
}

base::error no_such_trace(const std::string& name) {
  return not_found("there is no trace " + in_quotes(name)
                   + ": see troupe ctl trace list");
}

trace_options options_of(const start_trace& request) {
  trace_options options;
  options.name = request.name;
  // A rule is traced as a client, under the name that shards know it by.
  if (request.target == trace_target::rule) {
    options.wanted = shard::sink_holder(request.follows, {});
  } else {
    options.kind = static_cast<actors::trace_kind>(request.target);
    options.wanted = request.follows;
  }
  if (request.duration_ms)
    options.lasts = std::chrono::milliseconds{*request.duration_ms};
  options.size_max = request.size_max.value_or(options.size_max);
  options.payload = request.payload.value_or(options.payload);
  options.payload_max = request.payload_max.value_or(options.payload_max);
  return options;
}

} // namespace

base::result<void> start_trace::check() const {
  const auto entry = actors::trace_set::entry::make(options_of(*this));
  if (const auto* wrong = std::get_if<std::string>(&entry))
    return invalid(*wrong);
  return {};
}

operation_result start_trace::run(const operation_context& context) const {
  if (const auto valid = check(); !valid)
    return valid.error();
  const auto options = options_of(*this);
  if (auto wrong = context.node.tracer().start(options); !wrong.empty())
    return conflict(std::move(wrong));
  return json::value{
    {"name", name},
    {"file",
     (context.node.options().trace_directory / (name + ".log")).string()},
    {"type", type_of(options)},
    {"follows", followed_by(options)},
    {"clustered", context.node.shared().clustered()},
    {"seconds",
     std::chrono::duration_cast<std::chrono::seconds>(options.lasts).count()}};
}

std::string start_trace::log_text() const {
  const auto index = static_cast<std::size_t>(target);
  if (index >= trace_target_names.size())
    return log_word(name);
  return log_word(name) + " --" + std::string{trace_target_names[index]} + ' '
         + log_word(follows);
}

operation_result stop_trace::run(const operation_context& context) const {
  if (!context.node.tracer().stop(name))
    return not_found("no trace " + in_quotes(name)
                     + " is running: see troupe ctl trace list");
  return json::value{{"name", name}, {"stopped", true}};
}

std::string stop_trace::log_text() const { return log_word(name); }

operation_result delete_trace::run(const operation_context& context) const {
  if (!context.node.tracer().remove(name))
    return no_such_trace(name);
  return json::value{{"name", name}, {"deleted", true}};
}

std::string delete_trace::log_text() const { return log_word(name); }

operation_result list_traces::run(const operation_context& context) const {
  json::array rows;
  for (const auto& x : context.node.tracer().list()) {
    rows.push_back(json::object{
      {"name", x.what.name},
      {"status", x.running ? "running" : "ended"},
      {"type", type_of(x.what)},
      {"follows", followed_by(x.what)},
      {"bytes", x.size},
      {"lines_lost", x.lost},
      {"seconds_left", std::max<std::int64_t>(0, x.left_ms / 1'000)},
      {"ended", x.ended}});
    if (const auto end_ms = base::wall_ms() + x.left_ms; x.running)
      rows.back().as_object().insert(
        {{"start_at", base::print_time(end_ms - x.what.lasts.count())},
         {"end_at", base::print_time(end_ms)}});
  }
  return json::value(std::move(rows));
}

operation_result show_trace::run(const operation_context& context) const {
  constexpr std::size_t part_max = 262'144;
  // A payload of a megabyte fits even if each of its bytes is escaped.
  constexpr std::size_t line_max = 32 * part_max;
  auto& tracer = context.node.tracer();
  // The status is read first, so that the last lines of a trace are not missed.
  const auto all = tracer.list();
  const bool running = std::any_of(all.begin(), all.end(), [&](const auto& x) {
    return x.what.name == name && x.running;
  });
  std::string text;
  const auto wanted = std::clamp<std::size_t>(bytes, 1, part_max);
  auto most = wanted;
  do {
    if (!tracer.read(name, from, most, text))
      return no_such_trace(name);
    // Only whole lines are returned, so that no character is cut.
    const auto had = text.size();
    text.resize((most == wanted ? text.rfind('\n') : text.find('\n')) + 1);
    if (!text.empty() || had < most)
      break;
    most *= 2; // The first line is longer than the part.
  } while (most <= line_max);
  return json::value{{"name", name},
                     {"text", text},
                     {"next", from + text.size()},
                     {"running", running}};
}

operation_list trace_operations() {
  return entries_of<start_trace, stop_trace, delete_trace, list_traces,
                    show_trace>;
}

} // namespace troupe::admin::ops
