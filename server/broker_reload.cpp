// Changes the settings of a running broker, for the cluster or by a reload.

#include "actors/operations/outside_rewrites.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/backup/backup_scheduler.hpp"
#include "server/broker.hpp"
#include "server/devices/device_service.hpp"
#include "server/settings/checked_settings.hpp"
#include "server/settings/crl_refresher.hpp"
#include "server/settings/listeners.hpp"
#include "server/settings/options.hpp"
#include "server/settings/shared_settings.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <optional>

namespace troupe::server {

namespace {

// A reload waits this long for the rules of the file; then they follow later.
constexpr std::chrono::seconds rules_at_reload{5};

/// What `from` says, if that is without mistakes; `report` gets the mistakes,
/// and how the settings, with the changes `of_api`, differ from those in force.
std::optional<config::loaded> read_settings(const config::sources& from,
                                            const config::settings& in_force,
                                            const shared_settings& of_api,
                                            reload_report& report) {
  auto read = config::load(from);
  if (const auto* problems = std::get_if<std::vector<config::problem>>(&read)) {
    for (const auto& x : *problems)
      report.problems.push_back(config::to_string(x));
    return std::nullopt;
  }
  auto& loaded = std::get<config::loaded>(read);
  report.warnings = std::move(loaded.warnings);
  const auto wanted = of_api.laid_over(loaded.values, report.problems);
  if (!report.problems.empty())
    return std::nullopt;
  for (const auto& x : config::diff(loaded.values, wanted))
    if (x.before)
      report.warnings.push_back(
        {"cluster-wide change", x.key,
         "differs from the configuration file, whose " + *x.before
           + " applies only after troupe ctl config reset"});
  for (auto& x : config::diff(in_force, wanted))
    (x.when == config::reload::hot ? report.changes : report.waiting)
      .push_back(std::move(x));
  return std::move(loaded);
}

void add_taken_addresses(checked_settings& to,
                         const std::vector<actors::listener_options>& ours) {
  attempt(to.problems, [&] {
    to.problems.append_range(taken_addresses(to.listeners, ours));
  });
}

/// A line: the first settings by name.
std::string changes_of(const reload_report& report) {
  constexpr std::size_t named = 20;
  const auto& all = report.changes;
  if (all.empty())
    return "no setting has changed";
  auto text =
    std::to_string(all.size())
    + (all.size() == 1 ? " setting has changed: " : " settings have changed: ");
  for (std::size_t i = 0; i < std::min(named, all.size()); ++i)
    text += (i == 0 ? "" : ", ") + all[i].key;
  return all.size() <= named ? text : text + " and others";
}

} // namespace

// ---- what both kinds of change share ---------------------------------------

std::vector<std::string> broker::put_in_force(const config::settings& now,
                                              checked_settings& checked,
                                              bool is_reload) {
  // Nobody comes in through a new listener by the old rules.
  std::optional<actors::node::closed_doors> closed;
  if (is_reload) // Otherwise they are closed already.
    closed.emplace(*node_);
  const auto options = node_options_of(now, checked.listeners);
  std::vector<std::string> problems;
  attempt(problems, [&] {
    node_->change({options.mqtt, checked.listeners,
                   options.sys_message_interval, options.sys_heartbeat_interval,
                   admission_of(now)});
  });
  if (!problems.empty())
    return problems;
  const auto changes = config::diff(settings_, now);
  // New access rules make every client ask the back ends again.
  if (is_reload || std::ranges::any_of(changes, concerns_access)) {
    for (const auto& x : access_.losses(checked.accounts))
      log_.warning(is_reload ? "reload" : "config", x);
    node_->set_access(access_.put_in_force(std::move(checked.accounts)));
  }
  closed.reset();
  node_->set_tuning(options.actors);
  node_->set_observation(observation_of(now));
  node_->set_client_news(client_news_of(now));
  rules_->dead_letters().set_max_bytes(dead_letter_limit_of(now));
  rules_->dead_letters().set_poison_aside(now.durable.set_poison_aside);
  // The level of `troupe ctl log level` outlasts changes of other sections.
  if (is_reload || std::ranges::any_of(changes, [](const auto& x) {
        return x.key.starts_with("log.");
      }))
    log_.set_limits(now.log);
  settings_ = now;
  listeners_ = std::move(checked.listeners);
  if (!health_) // The start makes the services below from `settings_`.
    return {};
  https_ = std::move(checked.https);
  operators_->apply_reload(options.mqtt, https_);
  health_->reloaded(now, https_.get());
  health_->change(now, listeners_);
  device_tasks_->change({now.alarms.certificate_expiry, listeners_});
  scheduler_->set_options(*checked.backups);
  ocsp_.set(ocsp_jobs_of(now, listeners_, https_), node_->alarms());
  crls_->set(listeners_, https_);
  return {};
}

// ---- cluster-wide changes --------------------------------------------------

void broker::begin_api_settings() {
  const auto change = [this](const config::settings& now, bool applies) {
    if (stopping_)
      return shared_settings::problems{"the broker is stopping"};
    auto checked = check(now, false);
    add_taken_addresses(checked, listeners_);
    return applies && checked.problems.empty()
             ? put_in_force(now, checked, false)
             : checked.problems;
  };
  api_settings_ =
    std::make_shared<shared_settings>(*node_, log_, settings_, change);
  api_settings_->begin();
  membership_->changed(settings_, api_settings_->applied().keys());
  stored_settings(*node_).watch([this](const actors::record_update&) {
    boost::asio::post(control_, [this] { follow_api_settings(); });
  });
}

void broker::follow_api_settings() {
  if (stopping_)
    return;
  const actors::node::closed_doors closed{*node_};
  api_settings_->follow();
  membership_->changed(settings_, api_settings_->applied().keys());
}

// ---- reading the configuration again ---------------------------------------

void broker::begin_crl_downloads() {
  const auto share_lists = [this] {
    if (!stopping_)
      device_tasks_->change({settings_.alarms.certificate_expiry, listeners_});
  };
  crls_ = std::make_shared<crl_refresher>(node_->shared(), [this, share_lists] {
    boost::asio::post(control_, share_lists);
  });
  crls_->set(listeners_, https_);
}

reload_report broker::reload() {
  if (stopping_)
    return {{}, {}, {}, {}, {"the broker is stopping"}};
  log_.reopen();
  manager_.reloading();
  auto report = try_to_reload();
  manager_.ready("Serving clients on "
                 + std::to_string(node_->listeners().size()) + " listeners");
  for (const auto& x : report.problems)
    log_.error("reload", x);
  if (!report.problems.empty()) {
    log_.error("reload",
               "nothing was changed: fix the errors above and reload again");
    return report;
  }
  for (const auto& x : report.warnings)
    log_.warning("config", config::to_string(x));
  for (const auto& x : report.waiting)
    log_.warning("reload",
                 x.key + " takes effect at the next restart of the broker");
  log_.info("reload", "users, ACL rules and certificates were read again; "
                        + changes_of(report));
  return report;
}

reload_report broker::try_to_reload() {
  reload_report report;
  auto read = read_settings(sources_, settings_, *api_settings_, report);
  if (!read)
    return report;
  const auto configured = config::with_cold_of(settings_, read->values);
  const auto now = api_settings_->laid_over(configured, report.problems);
  auto checked = check(now);
  add_taken_addresses(checked, listeners_);
  report.warnings.append_range(checked.accounts.warnings);
  report.problems.append_range(checked.problems);
  if (!report.problems.empty())
    return report;
  report.losses = access_.losses(checked.accounts);
  const auto before = node_->listeners();
  attempt(report.problems, [&] { membership_->reload_certificates(now); });
  if (!report.problems.empty())
    return report;
  report.problems = put_in_force(now, checked, true);
  if (!report.problems.empty())
    return report;
  if (!rules_->follow_file(std::move(checked.definitions), rules_at_reload))
    report.warnings.push_back(
      {sources_.file, "rule_engine",
       "some rules or connectors are not in force yet; the log says why"});
  origins_ = std::move(read->origins);
  api_settings_->reloaded(configured, now);
  membership_->reloaded(configured);
  membership_->changed(now, api_settings_->applied().keys());
  for (const auto& x : node_->listeners()) {
    const bool there =
      std::any_of(before.begin(), before.end(), [&](const auto& y) {
        return y.id == x.id && y.address == x.address;
      });
    if (!there)
      tell_address(x.id, x.address);
  }
  if (std::ranges::count(report.changes, "rewrite.rules", &config::changed::key)
      != 0)
    for (auto& text : actors::find_unreached_receivers(*node_))
      report.warnings.push_back(
        {sources_.file, "rewrite.rules", std::move(text)});
  return report;
}

reload_report broker::compare(const std::string& name,
                              const std::string& text) const {
  reload_report report;
  auto from = sources_;
  from.file = name;
  from.text = text;
  read_settings(from, settings_, *api_settings_, report);
  return report;
}

} // namespace troupe::server
