#include "rules/sinks/definitions/holds.hpp"

#include "devices/requests.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;

/// In `definition::held`, before a filter that is held for the requests of
/// devices.
constexpr std::string_view held_requests = "$events/requests/";

/// One for each sink.
json::array actions_of(const definition& rule) {
  return rule.actions().empty() ? json::array(1) : rule.actions();
}

bool same_function(const json::value& a, const json::value& b) {
  return a.is_object() && b.is_object() && a.at("function") == b.at("function");
}

bool has(const std::vector<std::string>& all, const std::string& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

/// JSON cannot have the filters that are not UTF-8, so `held` has names for
/// them.
std::string filter_in_shards(const definition& rule, const std::string& held) {
  for (const auto one : devices::device_events)
    if (held == devices::event_subject(one))
      return devices::event_filter(one);
  if (held.starts_with(held_requests))
    return devices::request_copy_filter(held.substr(held_requests.size()));
  return held == own_copies ? shard::own_filter(rule.id) : held;
}

/// Adds a command for each hold that only `of` has.
void add_holds(const definition& of, const definition& other, bool holds,
               std::vector<shard::hold_command>& to) {
  for (const auto& sink : of.sinks)
    for (const auto& filter : of.held) {
      if (has(other.sinks, sink) && has(other.held, filter))
        continue;
      auto& x = to.emplace_back();
      x.client_id = shard::sink_holder(of.id, sink);
      x.subscription.filter = filter_in_shards(of, filter);
      x.subscription.options.maximum_qos = protocol::qos::exactly_once;
      x.holds = holds;
    }
}

} // namespace

void plan_holds(definition& rule, const definition& before,
                bool with_requests) {
  const auto now = actions_of(rule);
  const auto then = before.sinks.empty() ? json::array{} : actions_of(before);
  auto left = before.sinks; // an empty one is taken
  rule.sinks.assign(now.size(), {});
  const auto pair_up = [&](const auto& alike) {
    for (std::size_t i = 0; i < now.size(); ++i)
      for (std::size_t k = 0; k < then.size(); ++k)
        if (rule.sinks[i].empty() && alike(now[i], then[k]))
          rule.sinks[i].swap(left[k]);
  };
  pair_up(std::equal_to{});
  pair_up(&same_function);
  for (auto& x : rule.sinks)
    if (x.empty())
      x = random_id();

  rule.changed_by.clear();
  rule.held.clear();
  if (!rule.enabled())
    return;
  const inputs from{rule.from};
  rule.held = from.topics;
  if (from.events != 0 || !from.sources.empty()
      || rule.settings.at("store_qos0").as_bool())
    rule.held.emplace_back(own_copies);
  for (const auto one : from.device_events())
    rule.held.push_back(devices::event_subject(one));
  for (const auto& filter : from.topics)
    if (with_requests && devices::may_match_requests(filter))
      rule.held.push_back(std::string{held_requests} + filter);
}

definition with_holds_of(definition before, const definition& after) {
  for (const auto& x : after.sinks)
    if (!has(before.sinks, x))
      before.sinks.push_back(x);
  for (const auto& x : after.held)
    if (!has(before.held, x))
      before.held.push_back(x);
  return before;
}

std::vector<shard::hold_command> holds_between(const definition& before,
                                               const definition& after) {
  std::vector<shard::hold_command> all;
  add_holds(after, before, true, all);
  add_holds(before, after, false, all);
  return all;
}

} // namespace troupe::rules::sinks
