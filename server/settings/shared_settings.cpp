#include "server/settings/shared_settings.hpp"

#include "actors/node.hpp"
#include "server/monitoring/log.hpp"

#include <algorithm>

namespace troupe::server {

namespace json = boost::json;

namespace {

bool has(const std::vector<std::string>& all, const std::string& x) {
  return std::find(all.begin(), all.end(), x) != all.end();
}

std::string section_of(const actors::listener_options& x) {
  return "listeners." + std::string{x.kind_name()} + '.' + x.name;
}

} // namespace

actors::record_table<changed_settings> stored_settings(actors::node& node) {
  return {node.shared().records, "api/settings",
          [](std::string_view, std::string_view text) {
            return std::optional{changed_settings{text}};
          },
          [](const changed_settings& all) { return all.to_record(); }};
}

shared_settings::shared_settings(actors::node& node, log_writer& log,
                                 config::settings configured, in_force change)
  : node_(node),
    log_(log),
    configured_(std::move(configured)),
    change_(std::move(change)) {}

shared_settings::problems
shared_settings::attempt(const changed_settings& changes) {
  const auto touched = changes.differences(in_force_);
  if (touched.empty() && halted_.empty())
    return {};
  const auto before = node_.known_listeners();
  problems found;
  const auto now = changes.laid_over(configured_, found);
  if (found.empty())
    found = change_(now);
  if (!found.empty())
    return found;
  // A change opens all listeners, also those that an operator has stopped.
  for (const auto& x : before)
    if (x.address.empty() && !has(halted_, x.of.id()))
      node_.stop_listener(x.of.id());
  halted_.clear();
  in_force_ = changes;
  for (const auto& section : touched)
    log_.info(
      "config",
      changes.sections().contains(section)
        ? '[' + section + "] now has the values that were set over the HTTP API"
        : '[' + section + "] has the values of the configuration file again");
  return {};
}

void shared_settings::follow() {
  wanted_ =
    stored_settings(node_).find({}, &revision_).value_or(changed_settings{});
  problems_ = attempt(wanted_);
  if (problems_.empty())
    return;
  for (const auto& x : problems_)
    log_.error("config", "changes over the HTTP API are not in force: " + x);
  const auto touched = wanted_.differences(in_force_);
  for (const auto& x : node_.known_listeners()) {
    if (x.address.empty() || !has(touched, section_of(x.of)))
      continue;
    node_.stop_listener(x.of.id());
    halted_.push_back(x.of.id());
    log_.error("config", "listener " + x.of.id()
                           + " is stopped: fix the error and reload, or POST "
                             "/api/v5/configs_reset/listeners");
  }
}

config::settings shared_settings::laid_over(const config::settings& configured,
                                            problems& found) const {
  problems own;
  auto made = wanted_.laid_over(configured, own);
  for (const auto& x : own)
    found.push_back("with the changes of GET /api/v5/configs_changed: " + x);
  return made;
}

void shared_settings::reloaded(config::settings configured) {
  configured_ = std::move(configured);
  in_force_ = wanted_;
  problems_.clear();
  halted_.clear();
}

json::object shared_settings::state() const {
  return {{"revision", revision_},
          {"problems", json::array(problems_.begin(), problems_.end())}};
}

} // namespace troupe::server
