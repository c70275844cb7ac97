#include "admin/operations/node/configuration.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node/node_reports.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "server/access/chain_editor.hpp"
#include "server/broker.hpp"
#include "server/settings/listener_overrides.hpp"
#include "server/settings/setting_descriptions.hpp"
#include "server/text/json_fields.hpp"

#include <boost/algorithm/string/join.hpp>

#include <algorithm>
#include <mutex>
#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

using namespace std::chrono_literals;

base::result<void> refuse_for(const std::vector<std::string>& problems) {
  if (problems.empty())
    return {};
  return invalid(boost::algorithm::join(problems, "\n"));
}

void add_problems(std::vector<std::string>& to, const node_reply& reply,
                  const json::value& problems) {
  for (const auto& x : problems.as_array())
    to.push_back("node " + reply.node + ": " + std::string{x.as_string()});
}

/// @returns `changed`, the `value_changes` that the edit would make on this
///          node, and their `warnings`.
operation_result edit_here(server::broker& broker, const settings_edit& edit,
                           server::changed_settings& all) {
  const auto& shared = broker.api_settings();
  std::vector<std::string> ignored;
  const auto before = all.laid_over(shared.configured(), ignored);
  if (const auto edited = edit(broker, all); !edited)
    return edited.error();
  if (all.to_record().size() > shard::shared_records::value_max)
    return invalid(
      "the settings that are changed over the API may take at most 256KB in "
      "total: move them into the configuration file");
  if (const auto checked = refuse_for(shared.check(all)); !checked)
    return checked.error();
  const auto after = all.laid_over(shared.configured(), ignored);
  const auto changes = server::value_changes(before, after);
  const auto warnings = server::override_warnings(changes, after);
  return json::value{
    {"changed", changes},
    {"warnings", json::array(warnings.begin(), warnings.end())}};
}

/// A change may be invalid only together with another node's file.
base::result<void> check_on_others(operation_runner& runner,
                                   const std::string& caller,
                                   const server::changed_settings& all) {
  std::vector<std::string> problems;
  for (const auto& reply :
       runner.gather(check_changed_settings{all.to_record()}, caller))
    if (reply.result)
      add_problems(problems, reply, *reply.result);
  return refuse_for(problems);
}

/// Only opening a listener shows whether it can be opened.
base::result<void> try_listeners(server::broker& broker,
                                 const server::changed_settings& all,
                                 const std::vector<std::string>& sections) {
  if (std::ranges::none_of(
        sections, [](const auto& x) { return x.starts_with("listeners."); }))
    return {};
  const actors::node::closed_doors closed{broker.node()};
  return refuse_for(broker.api_settings().attempt(all));
}

/// A listener that a node cannot open holds up no other section. A node of
/// release 0.11 does not say which sections are held up.
bool holds_up(const json::object& state,
              const std::vector<std::string>& sections) {
  return !state.contains("pending") || sections.empty()
         || std::ranges::any_of(
           server::texts_in(state, "pending"),
           [&](const auto& x) { return std::ranges::contains(sections, x); });
}

/// A node that is away or slow takes the record when it has caught up.
/// @param sections  those that have changed
/// @returns the names of such nodes.
operation_result wait_for_nodes(operation_runner& runner,
                                const std::string& caller,
                                std::uint64_t revision,
                                const std::vector<std::string>& sections) {
  const auto until = std::chrono::steady_clock::now() + 5s;
  const auto is_behind = [revision](const node_reply& x) {
    return x.result
           && server::number_in(x.result->at(0).as_object(), "revision")
                < revision;
  };
  std::vector<node_reply> replies;
  for (;; std::this_thread::sleep_for(20ms)) {
    replies = runner.gather(node_report{report_kind::settings}, caller);
    if (std::ranges::none_of(replies, is_behind)
        || std::chrono::steady_clock::now() > until)
      break;
  }
  json::array missing;
  std::vector<std::string> problems;
  for (const auto& reply : replies)
    if (!reply.result || is_behind(reply))
      missing.emplace_back(reply.node);
    else if (holds_up(reply.result->at(0).as_object(), sections))
      add_problems(problems, reply, reply.result->at(0).at("problems"));
  if (problems.empty())
    return json::value(std::move(missing));
  return base::error{
    base::error_kind::internal,
    "the change is stored, but is not in force on all nodes: change the "
    "setting again, or fix these problems and reload those nodes\n"
      + boost::algorithm::join(problems, "\n")};
}

} // namespace

operation_result change_settings(operation_runner& runner,
                                 const std::string& caller,
                                 const settings_edit& edit) {
  static std::mutex one_at_a_time; // an attempt would take another one back
  const std::lock_guard lock(one_at_a_time);
  const auto table = server::stored_settings(runner.node());
  std::uint64_t revision = 0;
  auto all = table.find({}, &revision).value_or(server::changed_settings{});
  const auto before = all;
  auto changes = runner.on_control(
    [&](server::broker& broker) { return edit_here(broker, edit, all); });
  if (!changes)
    return changes;
  const auto sections = all.differences(before);
  auto checked = check_on_others(runner, caller, all);
  if (checked)
    checked = runner.on_control([&](server::broker& broker) {
      return try_listeners(broker, all, sections);
    });
  if (!checked)
    return checked.error();
  if (const auto stored = table.put({}, all, revision, &revision); !stored) {
    runner.on_control(
      [](server::broker& broker) { broker.follow_api_settings(); });
    if (actors::is_outdated(stored))
      return conflict(
        "settings were changed on another node at the same time: try again");
    return unavailable("the cluster has no quorum; the change may take effect "
                       "when a majority of "
                       "the nodes is available again");
  }
  auto missing = wait_for_nodes(runner, caller, revision, sections);
  if (!missing)
    return missing;
  auto reply = changes->as_object();
  reply["missing"] = *missing;
  reply[audited_member] = audited_values(changes->at("changed").as_array());
  return json::value(std::move(reply));
}

operation_result preview_settings(operation_runner& runner,
                                  const settings_edit& edit) {
  auto all = server::stored_settings(runner.node())
               .find({})
               .value_or(server::changed_settings{});
  const auto before = all;
  auto changes = runner.on_control(
    [&](server::broker& broker) { return edit_here(broker, edit, all); });
  if (changes)
    changes->as_object()["sections"] =
      json::value_from(all.differences(before));
  return changes;
}

settings_edit setting_of(json::object values, bool pins) {
  return [values = std::move(values),
          pins](server::broker& broker,
                server::changed_settings& all) -> base::result<void> {
    std::vector<std::string> ignored;
    const auto now = all.laid_over(broker.api_settings().configured(), ignored);
    const auto before = all;
    auto problems = all.set(now, values, pins);
    if (std::ranges::count(all.differences(before), "authorization") != 0
        && !server::stored_chain_of(broker.node().shared().records,
                                    server::chain_kind::authorization)
              .no_match.empty())
      problems.emplace_back(
        "authorization.no_match: PUT /authorization/settings has overridden "
        "this setting: change it there, or send auto there first");
    return refuse_for(problems);
  };
}

settings_edit setting_of_text(const std::string& key,
                              const std::string& value) {
  boost::system::error_code error;
  const auto parsed = json::parse(value, error);
  json::object values;
  values[key] = !error && parsed.is_array() ? parsed : json::value(value);
  return setting_of(std::move(values), true);
}

settings_edit reset_of(std::string key) {
  return
    [key = std::move(key)](
      server::broker&, server::changed_settings& all) -> base::result<void> {
      if (auto problem = server::problem_of_reset(key))
        return invalid(std::move(*problem));
      all.forget(key);
      return {};
    };
}

json::object audited_values(const json::array& changes) {
  json::object before;
  json::object after;
  for (const auto& row : changes) {
    before[row.at("key").as_string()] = row.at("before");
    after[row.at("key").as_string()] = row.at("after");
  }
  return {{"before", std::move(before)}, {"after", std::move(after)}};
}

operation_result show_settings::run(const control_context& context) const {
  boost::json::object reply;
  reply["settings"] =
    server::with_nested_keys(server::all_values_of(context.broker.settings()));
  return boost::json::value(std::move(reply));
}

operation_result describe_settings::run(const control_context& context) const {
  auto& broker = context.broker;
  return json::value(server::describe_settings(
    broker.settings(), broker.origins(), broker.api_settings()));
}

operation_result
list_changed_settings::run(const control_context& context) const {
  const auto all = describe_settings{}.run(context);
  json::array rows;
  for (const auto& row : all->at("settings").as_array())
    if (row.at("origin") == "cluster")
      rows.push_back(row);
  return json::value(std::move(rows));
}

operation_result
check_changed_settings::run(const control_context& context) const {
  const auto problems =
    context.broker.api_settings().check(server::changed_settings{record});
  return json::value(json::array(problems.begin(), problems.end()));
}

operation_result set_setting::run(const operation_context& context) const {
  return change_settings(*context.services.runner, context.caller,
                         setting_of_text(key, value));
}

operation_result reset_settings::run(const operation_context& context) const {
  return change_settings(*context.services.runner, context.caller,
                         reset_of(key));
}

operation_list configuration_operations() {
  return entries_of<show_settings, describe_settings, list_changed_settings,
                    check_changed_settings, set_setting, reset_settings>;
}

} // namespace troupe::admin::ops
