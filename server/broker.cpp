#include "server/broker.hpp"

#include "actors/operations/idle_reaper.hpp"
#include "actors/routing/metadata/restore_drill.hpp"
#include "actors/shards/node_storage.hpp"
#include "auth/hooks/hook_runtime.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/access/import_file.hpp"
#include "server/access/tenant_records.hpp"
#include "server/backup/backup_scheduler.hpp"
#include "server/backup/backup_service.hpp"
#include "server/backup/schedule_options.hpp"
#include "server/backup/separation.hpp"
#include "server/clock_recorder.hpp"
#include "server/damage/damage_watch.hpp"
#include "server/devices/device_service.hpp"
#include "server/membership/clock_lag_file.hpp"
#include "server/monitoring/group_watch.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/shutdown_guard.hpp"
#include "server/process/space_wait.hpp"
#include "server/settings/checked_settings.hpp"
#include "server/settings/crl_refresher.hpp"
#include "server/settings/encryption_keys.hpp"
#include "server/settings/listeners.hpp"
#include "server/settings/options.hpp"
#include "server/settings/shard_layout.hpp"
#include "server/settings/shared_settings.hpp"
#include "server/upgrade/data_version.hpp"
#include "storage/data_format.hpp"
#include "storage/encryption/directory_keys.hpp"

#include <boost/algorithm/string/join.hpp>
#include <boost/asio/post.hpp>
#include <boost/scope_exit.hpp>

#include <cstdio>
#include <filesystem>
#include <optional>
#include <stdexcept>

namespace troupe::server {

namespace {

namespace asio = boost::asio;

/// For programs that started this one: on standard output, one line each.
void announce(const std::string& line) {
  std::printf("%s\n", line.c_str());
  std::fflush(stdout);
}

bool uses_key_store(const config::settings& settings) {
  return !settings.storage.encryption_key_command.empty();
}

std::shared_ptr<const storage::key_ring>
keys_for_start(const config::settings& settings, start_wait& wait,
               service_manager& manager) try {
  return wait_for_encryption_keys(settings, wait, manager);
} catch (const std::runtime_error& failure) {
  throw start_error(exit_configuration, failure.what());
}

/// A database cannot be closed after a failed write.
void exit_if_out_of_space(actors::node& node, log_writer& log) {
  if (node.storage() == nullptr || !node.storage()->ran_out_of_space())
    return;
  log.error("storage", "the broker stops with exit code "
                         + std::to_string(exit_storage)
                         + ", because a write found its disk full");
  log.flush();
  std::_Exit(exit_storage);
}

} // namespace

broker::broker(const config::sources& sources, const config::loaded& loaded,
               log_writer& log, service_manager& manager,
               const new_lives& lives, asio::io_context& control)
  : sources_(sources),
    settings_(loaded.values),
    origins_(loaded.origins),
    log_(log),
    manager_(manager),
    lives_(lives),
    control_(control),
    access_(settings_,
            [this] { asio::post(control_, [this] { adopt_hooks(); }); }),
    bans_(std::filesystem::path{settings_.node.data_dir} / bans_file_name, log,
          control),
    ocsp_(log, [this](bool good) {
      auto& on = *node_->shared().reactors.front();
      on.post([&on, good] {
        auto& numbers = on.numbers();
        actors::count(good ? numbers.ocsp_good : numbers.ocsp_failed);
      });
    }) {}

void broker::start(operator_interfaces& operators) {
  operators_ = &operators;
  auto checked = check(settings_);
  for (const auto& x : checked.accounts.warnings)
    log_.warning("config", config::to_string(x));
  if (!checked.problems.empty())
    throw start_error(exit_configuration,
                      boost::algorithm::join(checked.problems, "\n"));
  listeners_ = std::move(checked.listeners);
  https_ = std::move(checked.https);
  // All that others have, at once.
  auto problems = taken_addresses(listeners_, {});
  problems.append_range(operators_->open(https_));
  if (!problems.empty())
    throw std::runtime_error(boost::algorithm::join(problems, "\n"));
  auto options = node_options_of(settings_, listeners_);
  options.admission = admission_of(settings_);
  const auto first_access = access_.put_in_force(std::move(checked.accounts));
  // The node keeps its options, which would keep removed hook servers running.
  auto without_hooks = std::make_shared<actors::access_control>(*first_access);
  without_hooks->hooks = nullptr;
  options.access = std::move(without_hooks);
  if (options.storage && settings_.cluster.enable) {
    options.storage->on_damage = [this,
                                  settings = settings_](const auto& damage) {
      restart_to_repair(damage, settings, lives_, log_);
    };
    options.storage->has_peers = [directory = settings_.node.data_dir] {
      return has_peers_to_repair_from(directory);
    };
  }
  if (options.storage)
    options.storage->on_failure = [this](std::string_view what) {
      // Whoever goes on would acknowledge what is not there.
      log_.error(
        "storage",
        std::string{what} + "; the broker exits immediately with code "
          + std::to_string(exit_storage)
          + ". Repair the disk or free some space, and start the broker again. "
            "No acknowledged message is lost unless the data is damaged");
      log_.flush();
      std::_Exit(exit_storage);
    };
  if (options.storage && settings_.cluster.enable)
    options.storage->on_out_of_space =
      [this, settings = settings_](std::string_view what) {
        std::thread([this, settings, error = std::string{what}] {
          restart_when_disk_has_space(error, settings, lives_, log_);
        }).detach();
      };
  options.on_failure = [this](std::string_view what) {
    give_up(std::string{what}
            + "; without that component it would serve only some clients. "
              "Start the broker again. No acknowledged message is lost");
  };
  options.on_given_up = [this] {
    // Not on `control_`, which may wait for this node's start.
    std::thread([this] { start_anew(); }).detach();
  };
  check_max_version(settings_);
  if (settings_.cluster.enable || uses_key_store(settings_))
    operators_->report_progress(start_wait_);
  if (uses_key_store(settings_))
    checked.keys = keys_for_start(settings_, start_wait_, manager_);
  if (settings_.cluster.enable)
    membership::prepare_directory(settings_, checked.keys, log_, start_wait_);
  if (options.storage)
    refuse_unfinished_separation(options.storage->directory);
  auto layout = starting_layout(settings_);
  layout.apply_to(options);
  if (options.storage) {
    // Before the node waits for its cluster, so that a wrong key fails at once.
    storage::prepare_encryption(options.storage->directory, layout.count,
                                checked.keys.get());
    storage::require_topic_keys(options.storage->directory, layout.count,
                                layout.topic_keys);
    options.storage->keys = checked.keys;
    if (checked.keys)
      log_.info("storage", "new files are encrypted with the key "
                             + checked.keys->active().id);
    if (checked.keys)
      for (const auto& unused : checked.keys->unavailable())
        log_.warning("storage",
                     "the key store does not unwrap the key " + unused.first
                       + ", which the data does not need; troupe encryption "
                         "status shows whether a backup does");
  }
  membership_.emplace(
    settings_, options, log_, start_wait_, control_,
    [this](std::string_view what) { give_up(what); },
    [this](std::string_view why) { exit_removed(why); },
    [this](const std::string& question, const auto& done) {
      operators_->answer_peer(question, done);
    });
  layout = starting_layout(settings_); // A new member has its cluster's now.
  layout.apply_to(options);
  if (const auto text = outdated_shard_settings(settings_.shards, layout);
      !text.empty())
    log_.warning("config", text);
  membership_->join(options);
  // Not before: a node that was made has to be started to end.
  node_.emplace(std::move(options),
                [this](const actors::log_line& line) { log_.write(line); });
  reaper_ = std::make_shared<actors::idle_reaper>(node_->shared());
  // If the start fails, the links must stop before the node is destroyed: their
  // thread passes peer messages to its reactors.
  BOOST_SCOPE_EXIT_ALL(this) {
    if (serves_.load())
      return;
    node_->shared().no_more_questions = true;
    damage_.reset();
    if (scheduler_)
      scheduler_->stop();
    device_tasks_.reset();
    clock_.reset();
    reaper_->stop();
    if (group_watch_)
      group_watch_->stop();
    if (rules_)
      rules_->stop();
    access_.stop();
    node_->stop();
    membership_->stop();
    access_.stop_hooks();
  };
  if (node_->storage() != nullptr)
    damage_ = std::make_shared<damage_watch>(*node_, *membership_, *operators_,
                                             settings_, serves_, log_);
  node_->set_client_news(client_news_of(settings_));
  try {
    bans_.load(node_->admission());
  } catch (const std::runtime_error& e) {
    throw start_error(exit_storage, e.what());
  }
  if (settings_.cluster.enable)
    bans_.share(node_->shared());
  shared_access_.emplace(node_->shared().records, access_, log_, control_,
                         [this](access::shared_part now) {
                           node_->set_access(
                             access_.put_in_force(std::move(now)));
                         });
  shared_access_->watch();
  follow_tenant_records(node_->shared());
  node_->shared().downtime.watch();
  {
    const actors::node::closed_doors closed{*node_};
    node_->start([this] {
      if (settings_.cluster.enable)
        raise_old_cluster(*node_, log_);
      else
        upgrade_single_node(*node_, log_);
    });
    if (first_access->hooks)
      node_->set_access(first_access);
    const auto earlier_lag = read_clock_lag(settings_.node.data_dir);
    membership_->wait_for_place();
    clock_ =
      std::make_shared<clock_recorder>(*node_, *membership_, log_, earlier_lag);
    reaper_->start();
    membership_->follow_site(node_->shared());
    if (const auto& file = settings_.auth_users.import_file; !file.empty())
      try {
        add_import_file(file, node_->shared(), log_, start_wait_);
      } catch (const std::runtime_error& e) {
        throw start_error(exit_configuration, e.what());
      }
    shared_access_->begin();
    if (!settings_.auth.bans_file.empty())
      try {
        bans_.add_file(settings_.auth.bans_file, node_->shared());
      } catch (const std::runtime_error& e) {
        throw start_error(exit_configuration, e.what());
      }
    rules_ = std::make_shared<rules::sinks::rule_service>(*node_);
    rules_->dead_letters().set_max_bytes(dead_letter_limit_of(settings_));
    rules_->dead_letters().set_poison_aside(settings_.durable.set_poison_aside);
    start_wait_.set(
      "waiting until the rules of the configuration file are in force");
    if (const auto started =
          rules_->start_with_file(std::move(checked.definitions),
                                  std::move(checked.imported_definitions));
        !started)
      throw start_error(exit_configuration, started.error().message);
    start_wait_.set(std::string{});
    begin_api_settings();
  }
  backups_ = std::make_shared<backup_service>(
    *node_,
    std::filesystem::path{settings_.node.data_dir}
      / settings_.storage.backup_dir,
    log_);
  bans_.hand_over();
  node_->on_bans_changed([this] { bans_.changed(); });
  bans_.watch();
  health_.emplace(control_, *node_, *membership_, log_, access_.backends(),
                  settings_, https_.get());
  health_->change(settings_, listeners_); // with the API's
  health_->start();
  if (actors::is_restore_drill(node_->shared().records))
    node_->alarms().raise("restore_drill", actors::restore_drill_reason, {},
                          node_->options().world.wall_ms());
  scheduler_ = std::make_shared<backup_scheduler>(
    *node_, *backups_, log_, schedule_options_of(settings_));
  group_watch_ = std::make_shared<group_watch>(node_->shared(), log_);
  for (const auto& x : node_->listeners())
    tell_address(x.id, x.address);
  operators_->start();
  for (const auto& x : operators_->addresses())
    tell_address(x.scheme, x.text);
  device_tasks_ = std::make_shared<device_service>(
    node_->shared(), log_,
    certificate_settings{settings_.alarms.certificate_expiry, listeners_});
  ocsp_.set(ocsp_jobs_of(settings_, listeners_, https_), node_->alarms());
  begin_crl_downloads();
  say_who_may_come();
  serves_ = true;
  adopt_hooks();
  announce("ready");
  manager_.ready(
    "Serving clients on " + std::to_string(node_->listeners().size())
    + (node_->listeners().size() == 1 ? " listener" : " listeners"));
  watch();
}

checked_settings broker::check(const config::settings& settings,
                               bool reads_files) {
  auto checked = check_settings(settings, sources_.file,
                                reads_files ? nullptr : &access_.of_files());
  attempt(checked.problems,
          [&] { operators_->read_files(settings, reads_files); });
  return checked;
}

void broker::give_up(std::string_view what) {
  log_.error("failure", "the broker exits immediately with code "
                          + std::to_string(exit_failure) + ": "
                          + std::string{what});
  log_.flush();
  std::_Exit(exit_failure);
}

void broker::exit_removed(std::string_view why) {
  // A `troupe ctl cluster remove` that waits on this node gets its answer, too.
  // Each of its polls waits a second for the audit log to be replicated.
  constexpr std::chrono::seconds time_to_disconnect{3};
  if (!serves_.load()) {
    log_.error("cluster", "the broker cannot start, and exits with code "
                            + std::to_string(exit_configuration) + ": "
                            + std::string{why});
    log_.flush();
    std::_Exit(exit_configuration);
  }
  log_.info("cluster", "the broker disconnects its clients and exits: "
                         + std::string{why});
  auto& node = node_->shared();
  node.drain.removed = true;
  node.drain.unready = true;
  node.drain.refuses_clients = true;
  if (!node.stopping.load())
    node.end_clients({.reason = protocol::reason_code::use_another_server,
                      .cause = "this node was removed from the cluster"});
  std::this_thread::sleep_for(time_to_disconnect);
  log_.flush();
  // A graceful shutdown would wait for commits that can no longer happen.
  std::_Exit(exit_success);
}

observation broker::look() {
  auto made = observe(*node_);
  made.cluster = membership_->view();
  made.sites = membership_->sites();
  made.rules = rules_->engine().look();
  made.groups = group_watch_->report();
  made.backups = backups_->stats();
  made.backups.schedule = scheduler_->stats();
  made.backends = std::make_shared<const std::vector<backend_report>>(
    access_.backends().reports());
  return made;
}

std::string broker::unready() {
  if (api_settings_->refuses_clients())
    return "it cannot apply the cluster-wide settings; see troupe ctl alarms";
  if (!node_->shared().cut_off.load()) {
    if (node_->shared().superseded.load())
      return "a promotion or a recovery replaces its cluster";
    const bool has_sites =
      node_->shared().records.revision_of(cluster::members::site_record::key)
      != 0;
    const auto seen = has_sites ? membership_->view() : std::nullopt;
    return seen ? cluster::members::describe_stall(*seen) : std::string{};
  }
  if (node_->shared().disk_faulty.load())
    return "its disk is full or too slow; see troupe ctl alarms";
  const auto now = membership_->view();
  return now ? why_cut_off(*now) : std::string{};
}

void broker::start_anew() {
  constexpr std::chrono::milliseconds to_tell_clients{200};
  auto& node = node_->shared();
  if (shutdown_requested() || node.stopping.load() || node.drain.removed.load())
    return;
  log_.warning("cluster",
               "the cluster declared this node dead because it was silent for "
               "cluster.node_timeout, so the node restarts itself");
  manager_.begins_again();
  node.end_clients({.reason = protocol::reason_code::use_another_server,
                    .cause = "the cluster declared this node dead"});
  const auto deadline = std::chrono::steady_clock::now() + to_tell_clients;
  while (std::chrono::steady_clock::now() < deadline
         && std::any_of(node.reactors.begin(), node.reactors.end(),
                        [](const auto& reactor) {
                          return reactor->numbers().connections.load() != 0;
                        }))
    std::this_thread::sleep_for(std::chrono::milliseconds{2});
  log_.flush();
  if (shutdown_requested())
    return;
  // What was acknowledged is on the disk: nothing else has to be closed.
  // A standby node restarts after each outage of its link, however often.
  const auto why =
    begin_again(membership_->is_standby() ? new_lives{} : lives_);
  give_up("the cluster declared this node dead, and it cannot restart itself: "
          + why + ". Start it again");
}

void broker::say_who_may_come() const {
  const auto is_hooked = [this](auth::hooks::hook_point point) {
    return std::ranges::any_of(
      access_.backends().hook_links(),
      [point](const auto& link) { return link->hooks().wants(point); });
  };
  const bool knows =
    access_.of_files().users || settings_.auth_certificate.enable
    || access_.shared_users()
    || is_hooked(auth::hooks::hook_point::client_authenticate)
    || access_.backends().has_definitions(chain_kind::authentication);
  if (!knows && !settings_.root_keys.allow_anonymous)
    log_.info("access",
              "there are no users (auth.users.file): any program on this "
              "machine may connect to listeners on loopback addresses and "
              "Unix sockets; other listeners refuse every client except "
              "registered devices");
  if (settings_.auth_acl.file.empty()
      && access_.no_match() == auth::decision::allow
      && !is_hooked(auth::hooks::hook_point::client_authorize)
      && !access_.backends().has_definitions(chain_kind::authorization))
    log_.info("access", "there are no ACL rules (auth.acl.file): clients may "
                        "publish and subscribe to every topic");
}

void broker::adopt_hooks() {
  if (!serves_.load() || stopping_)
    return;
  if (auto renewed = access_.adopt_hooks())
    node_->set_access(std::move(renewed));
}

void broker::reset_backend_caches(chain_kind kind) {
  if (auto renewed = access_.reset_caches(kind))
    node_->set_access(std::move(renewed));
}

void broker::run() {
  const auto work = asio::make_work_guard(control_);
  // Also after an exception: the thread uses the operators' interfaces, which
  // are destroyed before the broker.
  BOOST_SCOPE_EXIT_ALL(this) {
    if (stopper_.joinable())
      stopper_.join();
  };
  control_.run();
  exit_if_out_of_space(*node_, log_);
}

void broker::stop() {
  if (stopping_)
    return;
  stopping_ = true;
  exit_if_out_of_space(*node_, log_);
  if (watchdog_)
    watchdog_->stop();
  if (health_)
    health_->stop();
  bans_.stop();
  ocsp_.stop();
  manager_.stopping("Disconnecting clients and finishing pending writes",
                    settings_.node.shutdown_timeout);
  node_->shared().no_more_questions = true;
  stopper_ = std::thread([this] {
    damage_.reset();
    crls_->stop();
    scheduler_->stop();
    device_tasks_->stop();
    clock_->stop();
    reaper_->stop();
    group_watch_->stop();
    rules_->stop();
    operators_->join();
    backups_->stop();
    access_.stop();
    node_->stop();
    membership_->stop();
    access_.stop_hooks();
    control_.stop();
  });
}

void broker::watch() {
  if (manager_.watchdog().count() == 0)
    return;
  watchdog_.emplace(
    control_, node_->options().actors.reactors, manager_.watchdog(),
    watchdog::handlers{
      [this](const std::function<void(std::size_t)>& answered) {
        node_->on_each_reactor(answered);
      },
      [this] { manager_.alive(); },
      [this](const std::string& what) { log_.warning("watchdog", what); }});
  watchdog_->start();
}

void broker::tell_address(const std::string& of, const std::string& address) {
  announce("listening on " + of + ' ' + address);
  log_.info("listening", of + ' ' + address);
}

} // namespace troupe::server
