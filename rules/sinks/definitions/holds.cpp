#include "rules/sinks/definitions/holds.hpp"

#include "devices/requests.hpp"
#include "rules/sinks/definitions/checks.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "shard/delivery_holders.hpp"
#include "shard/parking_names.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <utility>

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

/// Only the type decides, so that no edit of an action drops parked records.
bool may_park(std::string_view action) {
  const auto type = action.substr(0, action.find(':'));
  return type != "pgsql" && type != "timescale" && type != "mysql"
         && !is_archive(action);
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
  for (const auto& sink : of.sinks) {
    const auto add = [&](const char* suffix, std::string filter) {
      auto& x = to.emplace_back();
      x.client_id = shard::sink_holder(of.id, sink) + suffix;
      x.subscription.filter = std::move(filter);
      x.subscription.options.maximum_qos = protocol::qos::exactly_once;
      x.holds = holds;
    };
    const bool is_shared = has(other.sinks, sink);
    if (has(of.compared, sink) && !(is_shared && has(other.compared, sink)))
      add(shard::written_suffix, shard::written_filter());
    if (has(of.parking, sink) && !(is_shared && has(other.parking, sink)))
      add(shard::parked_suffix, shard::parked_prefix(sink) + '#');
    for (const auto& filter : of.held) {
      const bool stays = is_shared && has(other.held, filter);
      if (has(of.keeping, sink) && !(stays && has(other.keeping, sink)))
        add(shard::kept_suffix, filter_in_shards(of, filter));
      if (!stays)
        add("", filter_in_shards(of, filter));
    }
  }
}

} // namespace

void plan_holds(definition& rule, const definition& before) {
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
    if (devices::may_match_requests(filter))
      rule.held.push_back(std::string{held_requests} + filter);
}

bool plan_delivery_holds(definition& rule,
                         const actors::record_board& records) {
  const auto compared = std::exchange(rule.compared, {});
  const auto keeping = std::exchange(rule.keeping, {});
  const auto parking = std::exchange(rule.parking, {});
  for (std::size_t i = 0; i < rule.actions().size(); ++i) {
    const auto* id = rule.actions()[i].if_string();
    if (id != nullptr && rule.enabled() && may_park(*id))
      rule.parking.push_back(rule.sinks[i]);
    const auto action = id != nullptr
                          ? find(records, subject::action, id->c_str())
                          : std::nullopt;
    if (!action || !action->stores_cursors())
      continue;
    rule.compared.push_back(rule.sinks[i]);
    if (action->keep_delivered().count() != 0)
      rule.keeping.push_back(rule.sinks[i]);
  }
  return rule.compared != compared || rule.keeping != keeping
         || rule.parking != parking;
}

definition with_holds_of(definition before, const definition& after) {
  for (const auto list :
       {&definition::sinks, &definition::held, &definition::compared,
        &definition::keeping, &definition::parking})
    for (const auto& x : after.*list)
      if (!has(before.*list, x))
        (before.*list).push_back(x);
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
