#include "server/settings/shared_settings.hpp"

#include "actors/node.hpp"
#include "base/process_limits.hpp"
#include "base/text_file.hpp"
#include "base/wall_time.hpp"
#include "server/monitoring/log.hpp"
#include "server/monitoring/process_figures.hpp"
#include "server/settings/listener_overrides.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <filesystem>
#include <sstream>

namespace troupe::server {

namespace json = boost::json;

namespace {

std::string section_of(const actors::listener_options& x) {
  return "listeners." + std::string{x.kind_name()} + '.' + x.name;
}

std::vector<std::string> lowered_sizes(const changed_settings& changes,
                                       const config::settings& configured) {
  std::vector<std::string> ignored;
  std::vector<std::string> lowered;
  changes.laid_over(configured, ignored, &lowered);
  return lowered;
}

/// Values that a file may have, but that could stop all nodes or lock all
/// operators out at once.
void add_risks(const config::settings& now, const config::settings& next,
               const std::vector<std::string>& keys,
               std::vector<std::string>& problems) {
  const auto refuse = [&](const std::string& key, const char* text) {
    if (std::ranges::contains(keys, key))
      problems.push_back(key + ": " + text);
  };
  if (const auto time = next.dashboard.password_expired_time;
      time.count() != 0 && time < std::chrono::hours{24})
    refuse("dashboard.password_expired_time",
           "less than 1d could lock operators out: choose 0s, or 1d or more");
  if (next.dashboard.token_expired_time < std::chrono::minutes{5})
    refuse("dashboard.token_expired_time",
           "less than 5m could lock operators out: choose 5m or more");
  if (next.actors.match_cache_entries > 262'144)
    refuse("actors.match_cache_entries",
           "more than 262144 could exhaust the memory of all nodes at once: "
           "set it in the configuration file of one node at a time");
  const auto bound_of = [](const config::overload& x) {
    return x.memory_high
           * static_cast<double>(x.memory_limit ? x.memory_limit->count
                                                : base::usable_memory());
  };
  if (const auto bound = bound_of(next.overload);
      next.overload.enable
      && (bound < bound_of(now.overload) || !now.overload.enable)
      && bound <= static_cast<double>(resident_bytes()))
    for (const auto* key :
         {"overload.enable", "overload.memory_high", "overload.memory_limit"})
      refuse(key, "the node already uses more memory than this allows, so it "
                  "would refuse all clients: choose a higher limit");
}

} // namespace

bool concerns_access(const config::changed& setting) {
  const auto& name = setting.key;
  return name == "allow_anonymous" || name.starts_with("auth")
         || name == "mqtt.client_attrs_init";
}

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
    noted_(configured_),
    change_(std::move(change)) {}

void shared_settings::begin() {
  const auto file =
    std::filesystem::path{configured_.node.data_dir} / pending_resets_file;
  if (std::filesystem::exists(file)) {
    const auto names = base::read_text_file(file.string(), 1U << 20U);
    const auto stored = stored_settings(node_).change(
      {}, [&](auto& record) -> base::result<void> {
        auto& all = record ? *record : record.emplace();
        problems ignored;
        const auto before = all.laid_over(configured_, ignored);
        std::istringstream lines{names};
        for (std::string name; lines >> name;)
          all.forget(name);
        reset_at_start_ =
          value_changes(before, all.laid_over(configured_, ignored));
        return {};
      });
    if (!stored)
      throw std::runtime_error("the settings in " + file.string()
                               + " cannot be reset: " + stored.error().message);
    std::filesystem::remove(file);
    log_.warning(
      "config",
      "the settings that troupe config reset has named are reset on all nodes");
  }
  follow(true);
  recent_.clear();
}

shared_settings::problems
shared_settings::check(const changed_settings& changes) const {
  problems found;
  if (changes.differences(wanted_).empty())
    return found;
  problems too_large;
  const auto next = changes.laid_over(configured_, found, &too_large);
  if (found.empty())
    found = change_(next, false);
  // A size that is stored already does not hold up other changes.
  const auto stored = lowered_sizes(wanted_, configured_);
  for (auto& x : too_large)
    if (!std::ranges::contains(stored, x))
      found.push_back(std::move(x));
  std::erase_if(found, [this](const auto& x) {
    return std::ranges::contains(problems_, x);
  });
  add_risks(noted_, next, changes.keys(), found);
  return found;
}

shared_settings::problems
shared_settings::attempt(const changed_settings& changes) {
  const auto touched = changes.differences(in_force_);
  if (touched.empty() && halted_.empty())
    return {};
  const auto before = node_.known_listeners();
  problems found;
  const auto now = changes.laid_over(configured_, found);
  if (found.empty())
    found = change_(now, true);
  if (!found.empty())
    return found;
  // A change opens all listeners, also those that an operator has stopped.
  for (const auto& x : before)
    if (x.address.empty() && !std::ranges::contains(halted_, x.of.id()))
      node_.stop_listener(x.of.id());
  halted_.clear();
  in_force_ = changes;
  return {};
}

void shared_settings::follow(bool is_start) {
  wanted_ =
    stored_settings(node_).find({}, &revision_).value_or(changed_settings{});
  problems_ = attempt(wanted_);
  for (const auto& x : problems_)
    log_.error("config", "cluster-wide changes are not in force: " + x);
  for (const auto& x : lowered_sizes(wanted_, configured_))
    log_.warning("config",
                 "a cluster-wide change is lowered to the limit: " + x);
  problems ignored;
  if (problems_.empty()) {
    refuses_clients_ = false;
  } else {
    // A listener that cannot be opened does not hold up the other changes.
    auto others = wanted_;
    others.take_listeners_of(in_force_);
    const auto touched =
      config::diff(noted_, others.laid_over(configured_, ignored));
    refuses_clients_ = !attempt(others).empty()
                       && (is_start || refuses_clients_
                           || std::ranges::any_of(touched, concerns_access));
    stop_listeners(refuses_clients_);
  }
  note_changes(in_force_.laid_over(configured_, ignored), false);
  update_alarm();
}

void shared_settings::stop_listeners(bool stops_all) {
  const auto touched = wanted_.differences(in_force_);
  for (const auto& x : node_.known_listeners()) {
    if (x.address.empty()
        || (!stops_all && !std::ranges::contains(touched, section_of(x.of))))
      continue;
    node_.stop_listener(x.of.id());
    halted_.push_back(x.of.id());
    log_.error("config", "listener " + x.of.id()
                           + " is stopped: fix the error and reload, or undo "
                             "the change with troupe ctl config reset");
  }
}

void shared_settings::note_changes(const config::settings& now,
                                   bool is_reload) {
  auto changes = value_changes(std::exchange(noted_, now), now);
  for (const auto& text : override_warnings(changes, now))
    log_.warning("config", text);
  for (auto& row : changes) {
    auto& fields = row.as_object();
    if (!is_reload) {
      log_.info("config", std::string{fields.at("key").as_string()} + " is now "
                            + printable(shortened(
                              json::serialize(fields.at("after")), 200))
                            + ", after a cluster-wide change");
      fields["revision"] = revision_;
    }
    fields["at"] = base::wall_ms();
    fields["source"] = is_reload ? "reload" : "cluster";
    recent_.push_back(std::move(row));
    if (recent_.size() > recent_changes_max)
      recent_.erase(recent_.begin());
  }
}

void shared_settings::update_alarm() {
  constexpr auto name = "settings_not_applied";
  const auto now = node_.options().world.wall_ms();
  if (problems_.empty())
    node_.alarms().clear(name, now);
  else
    node_.alarms().raise(
      name, "cluster-wide changes are not in force: " + problems_.front(), {},
      now);
}

config::settings shared_settings::laid_over(const config::settings& configured,
                                            problems& found) const {
  problems own;
  auto made = wanted_.laid_over(configured, own);
  for (const auto& x : own)
    found.push_back("with the changes of GET /api/v5/configs_changed: " + x);
  return made;
}

void shared_settings::reloaded(config::settings configured,
                               const config::settings& now) {
  configured_ = std::move(configured);
  in_force_ = wanted_;
  problems_.clear();
  halted_.clear();
  refuses_clients_ = false;
  note_changes(now, true);
  update_alarm();
}

json::object shared_settings::state() const {
  const auto pending = wanted_.differences(in_force_);
  return {{"revision", revision_},
          {"pending", json::array(pending.begin(), pending.end())},
          {"problems", json::array(problems_.begin(), problems_.end())}};
}

} // namespace troupe::server
