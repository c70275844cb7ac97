#include "server/membership/membership.hpp"

#include "actors/shards/shared_state.hpp"
#include "base/version.hpp"
#include "base/wall_time.hpp"
#include "cluster/links/setting_list.hpp"
#include "cluster/members/repair.hpp"
#include "config/cluster_nodes.hpp"
#include "config/text.hpp"
#include "server/damage/damage_files.hpp"
#include "server/membership/clock_lag_file.hpp"
#include "server/membership/cluster_entry.hpp"
#include "server/membership/compared_settings.hpp"
#include "server/membership/discovery_follower.hpp"
#include "server/membership/kept_copy.hpp"
#include "server/membership/member_list_file.hpp"
#include "server/membership/node_discovery.hpp"
#include "server/membership/placement_checks.hpp"
#include "server/membership/recovery_point_file.hpp"
#include "server/membership/rejoin_file.hpp"
#include "server/membership/site_promotion.hpp"
#include "server/membership/standby_role.hpp"
#include "server/membership/superseded_file.hpp"
#include "server/monitoring/cluster_rules.hpp"
#include "server/settings/options.hpp"
#include "server/settings/shard_layout.hpp"
#include "server/upgrade/raise_policy.hpp"
#include "shard/split/split_record.hpp"
#include "storage/encryption/directory_keys.hpp"
#include "storage/encryption/encrypted_env.hpp"
#include "storage/error.hpp"
#include "storage/log_store.hpp"
#include "storage/member_data.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <stdexcept>
#include <thread>
#include <utility>

namespace troupe::server {

namespace {

cluster::links::certificate_files files_of(const config::cluster& from) {
  return {from.certfile, from.keyfile, from.password, from.cacertfile,
          from.crlfile};
}

std::vector<cluster::members::known_node>
known_nodes_of(const std::vector<std::string>& texts) {
  std::vector<cluster::members::known_node> all;
  for (const auto& text : texts)
    if (auto x = config::read_cluster_node(text))
      all.push_back({cluster::links::node_id{x->number}, x->name, x->address});
  return all;
}

/// Returns an empty function without `cluster.discovery`.
cluster::members::node_finder finder_of(const config::settings& given,
                                        log_writer& log) {
  if (given.cluster.discovery.empty())
    return {};
  return [follower = std::make_shared<discovery_follower>(given, log)] {
    std::vector<std::string> texts;
    for (auto& [number, text] : follower->nodes())
      texts.push_back(std::move(text));
    return known_nodes_of(texts);
  };
}

cluster::members::placement_options placement_of(const config::cluster& from) {
  return {.zone = from.zone,
          .move_rate = from.move_rate.count,
          .replace_after = from.replace_after,
          .site = from.site,
          .standby_replicas = from.standby_replicas,
          .standby_log_bytes = from.standby_log.count};
}

std::string edge_waits_for(const std::vector<node_in_reach>& storing) {
  std::string missing;
  for (const auto& x : storing)
    if (!x.reached)
      missing += (missing.empty() ? "; cannot reach " : ", ") + x.name
                 + (x.why.empty() ? "" : " (" + x.why + ')');
  return "this edge node waits until every shard has a leader among the "
         "storing nodes"
         + missing;
}

/// After a promotion, the site's other nodes are members before they vote. A
/// restart must not wait for them, because they can only rejoin a running node.
std::uint32_t voters_to_save(const cluster::members::member& self) {
  const auto seen = self.view();
  const auto* own = seen.find(seen.here);
  if (seen.promoted_node.empty() || own == nullptr)
    return self.voters();
  std::uint32_t most = 0;
  for (const auto& replica : own->says.replicas)
    most = std::max<std::uint32_t>(most, replica.voters);
  return most;
}

/// A node founds a cluster only if it is the first in `cluster.nodes` and all
/// the others there have no data, so listing the other site prevents that.
bool would_found_alone(const config::cluster& from,
                       cluster::links::node_id self,
                       const cluster::members::node_list& members) {
  const auto listed = known_nodes_of(from.nodes.texts);
  if (from.site.empty() || listed.empty() || listed.front().number != self)
    return false;
  const auto is_in_other_site = [&](const cluster::members::known_node& node) {
    const auto* entry = members.find(node.number);
    return entry != nullptr && !entry->who.site.empty()
           && entry->who.site != from.site;
  };
  const auto storing = members.members();
  return std::any_of(storing.begin(), storing.end(), is_in_other_site)
         && std::none_of(listed.begin(), listed.end(), is_in_other_site);
}

raise_policy raise_policy_of(const cluster::members::member_options& options) {
  using enum raise_policy::role;
  // The record of the sites is not loaded yet, but only a node that may be
  // promoted has saved a position.
  const auto role = options.position ? standby : voter;
  return {options.data_version, options.own.is_edge ? edge : role,
          options.voters};
}

/// Does the repair that an earlier start has requested.
void follow_damage(const std::filesystem::path& directory,
                   std::shared_ptr<const storage::key_ring> keys,
                   log_writer& log, start_wait& wait) {
  repair_format(directory);
  const auto request = read_requested_repair(directory);
  if (request && has_peers_to_repair_from(directory)) {
    wait.set("setting damaged data aside");
    const auto format = storage::data_format::read(directory);
    const storage::encrypted_env env{
      storage::unlock_directory(directory, std::move(keys)), nullptr};
    cluster::members::repair_directory(
      {directory, request->folder, static_cast<std::uint16_t>(format.shards),
       format.cluster_version(), env.get(), storage::current_boot(),
       request->verifies_state});
    std::filesystem::rename(directory / damage_file_name,
                            request->folder / damage_file_name);
    wait.set(std::string{});
  } else if (request) { // A recovery has made this node the whole cluster.
    std::filesystem::remove(directory / damage_file_name);
  }
  if (const auto alarm = damage_alarm(directory, read_repairs(directory));
      alarm.active) {
    log.warning("storage.damage", alarm.name + ": " + alarm.message);
    wait.raise({alarm.name, alarm.message, alarm.details, base::wall_ms()});
  }
}

} // namespace

struct membership::state {
  state(cluster::members::member_options&& options, boost::asio::io_context& on,
        log_writer& writer)
    : control(on),
      log(writer),
      timer(on),
      here(options.own.node),
      id(options.own.cluster),
      is_edge(options.own.is_edge),
      saved_revision(options.saved_list.revision),
      saved_lag(options.clock_lag),
      saved_position(options.position),
      counted(options.voters),
      data_version(options.data_version),
      raise(raise_policy_of(options)),
      its(std::move(options)) {}

  /// Ends questions in time, as long as there are any.
  void watch() {
    timer.expires_after(std::chrono::milliseconds{100});
    timer.async_wait([this](const boost::system::error_code& cancelled) {
      if (cancelled)
        return;
      its.asked().expire(std::chrono::steady_clock::now());
      if (its.asked().open())
        watch();
    });
  }

  /// On any thread.
  std::vector<raise_peer> raise_peers() const {
    using enum raise_peer::program;
    const auto nodes = its.nodes();
    const auto links = its.link_status();
    const auto own =
      std::ranges::find(nodes, here, &cluster::members::known_node::number);
    std::vector<raise_peer> peers;
    for (const auto& node : nodes) {
      if (node.number == here || its.is_edge(node.number))
        continue;
      auto& peer = peers.emplace_back(raise_peer{
        node.name, unknown, own == nodes.end() || own->site == node.site});
      const auto link = std::ranges::find(links, node.number,
                                          &cluster::links::peer_status::node);
      if (link == links.end())
        continue;
      if (const auto& lane = link->of.front(); lane.up)
        peer.runs = current;
      else if (lane.last_end.why == cluster::links::cause::no_common_version)
        peer.runs = earlier;
    }
    return peers;
  }

  /// What the node's start waits for: the other nodes. On any thread.
  std::string waits() const {
    if (const auto by = its.superseded_by(); !by.empty())
      return "this node will not serve: " + superseded_fault(by).message;
    if (auto clocks = its.clock_disagreement(); !clocks.empty())
      return clocks;
    const auto links = its.link_status();
    std::vector<node_in_reach> all;
    for (const auto& x : its.nodes()) {
      if (x.number == here || its.is_edge(x.number))
        continue;
      auto& one = all.emplace_back(node_in_reach{x.name, false, {}});
      for (const auto& link : links)
        if (const auto& lane = link.of.front(); link.node == x.number) {
          one.reached = lane.up;
          one.why = lane.last_end.text;
        }
    }
    const auto old_data =
      its.has_old_data() ? raise.explain(raise_peers()) + "; " : std::string{};
    if (is_edge)
      return old_data + edge_waits_for(all);
    // What the directory has may be older than the last nodes that joined.
    return old_data
           + waits_for(all, std::max<std::size_t>(counted, its.voters()));
  }

  /// Lets the next start find the cluster without a replica of shard 0, even if
  /// none of the configured nodes is a member any more.
  void save_member_list() {
    const auto list = its.list_to_save();
    if (list.revision <= saved_revision)
      return;
    saved_revision = list.revision;
    if (const auto written = write_member_list(directory, id, list); !written)
      log.warning("cluster", written.error().message);
  }

  /// Lets joining nodes take the new shards and topic keys. On any thread.
  void announce_split(const std::string& record) {
    if (const auto split = shard::split_record::parse(record);
        split && split->is_done())
      its.set_handshake(
        other_equal_settings
        + shard_layout{split->shards, split->topic_keys, true}.handshake_lines(
          true));
  }

  /// Notes that the repairs lack nothing any more, once that is so.
  void finish_repairs() {
    if (has_finished_repairs || !its.has_place())
      return;
    has_finished_repairs = true;
    std::error_code ignored;
    for (const auto& repair : read_repairs(directory))
      std::filesystem::remove(
        repair.folder / cluster::members::missing_file_name, ignored);
  }

  void save_clock_lag() {
    constexpr std::chrono::seconds precision{2};
    const auto lag = is_edge ? std::nullopt : its.clock_lag();
    if (!lag || std::chrono::abs(*lag - saved_lag) < precision)
      return;
    if (const auto written = write_clock_lag(directory, *lag))
      saved_lag = *lag;
    else
      log.warning("cluster", written.error().message);
  }

  void save_recovery_point() {
    if (kept && !its.keeps_copy())
      try {
        give_up_kept_copy(directory);
        kept.reset();
      } catch (const std::filesystem::filesystem_error& e) {
        return log.warning("cluster", e.what());
      }
    const auto position = its.position();
    if (position == saved_position)
      return;
    if (const auto written = write_recovery_point(
          kept ? kept->folder : std::filesystem::path{directory}, position))
      saved_position = position;
    else
      log.warning("cluster", written.error().message);
  }

  /// Logs each warning once, until it has passed.
  void warn_of_placement() {
    std::set<std::string> current;
    for (auto& warning : placement_warnings(its.view())) {
      if (!placement_warned.contains(warning.name))
        log.warning("cluster.placement", warning.message);
      current.insert(std::move(warning.name));
    }
    placement_warned = std::move(current);
  }

  /// Logs a line whenever the differences from another node change.
  void compare_settings() {
    for (const auto& node : its.view().nodes) {
      if (node.here || !node.up)
        continue;
      const auto peer = "node " + node.name;
      auto differences = cluster::links::describe_differences(
        {"this node", settings}, {peer, node.says.settings});
      auto& last = logged_differences[node.number];
      if (differences == last)
        continue;
      if (differences.empty())
        log.info("cluster.settings",
                 "the settings of " + peer + " match those of this node again");
      else
        log.warning("cluster.settings",
                    "settings differ that should be equal on all nodes: "
                      + differences);
      last = std::move(differences);
    }
  }

  boost::asio::io_context& control;
  log_writer& log;
  boost::asio::steady_timer timer;
  cluster::links::node_id here;
  const cluster::links::cluster_id id;
  const bool is_edge;
  std::uint64_t saved_revision; ///< of the member list in the data directory
  std::chrono::milliseconds saved_lag; ///< see `member::clock_lag`
  std::optional<cluster::members::copy_position> saved_position;
  const std::size_t counted; ///< for majorities, when this node ran last
  base::cluster_version data_version; ///< as the data directory has it
  const raise_policy raise;
  cluster::members::member its;
  std::string directory;
  std::string settings;                ///< see `settings_that_should_match`
  std::vector<std::string> overridden; ///< see `membership::changed`
  std::string other_equal_settings;    ///< of the handshake, without the shards
  std::map<cluster::links::node_id, std::string> logged_differences;
  std::set<std::string> placement_warned;
  config::cluster configured; ///< as of the last reload
  std::optional<standby_role> standby;
  std::optional<kept_copy> kept;
  std::atomic<bool> may_found_alone{false}; ///< see `cluster_view`
  std::uint32_t voters = 0;                 ///< as the data directory has it
  bool has_finished_repairs = false;
  bool begins = false; ///< the cluster, with nothing: all others are there
};

void membership::check(const config::settings& from) {
  if (from.cluster.enable)
    cluster::links::node_tls{files_of(from.cluster), from.node.name};
}

void membership::prepare_directory(
  const config::settings& from, std::shared_ptr<const storage::key_ring> keys,
  log_writer& log, start_wait& wait) {
  try {
    follow_damage(from.node.data_dir, keys, log, wait);
  } catch (const std::filesystem::filesystem_error& e) { // such as a full disk
    throw storage::storage_error{std::string{"the repair has failed: "}
                                 + e.what()};
  }
  follow_promotion(from, std::move(keys), log, wait);
}

membership::membership(const config::settings& given,
                       const actors::node_options& alone, log_writer& log,
                       start_wait& wait, boost::asio::io_context& control,
                       std::function<void(std::string_view)> on_failure,
                       std::function<void(std::string_view)> on_removed,
                       answerer answers) {
  if (!given.cluster.enable) {
    if (given.storage.enable)
      storage::require_alone(given.node.data_dir);
    return;
  }
  check(given); // before the start is counted
  const auto from = with_found_nodes(
    given, [&](const std::string& x) { log.warning("cluster", x); },
    [&](std::string x) { wait.set(std::move(x)); });
  cluster::members::member_options made;
  made.own = introduce(from);
  made.bind = config::print(from.cluster.bind);
  made.certificates = files_of(from.cluster);
  made.nodes = known_nodes_of(from.cluster.nodes.texts);
  made.find_nodes = finder_of(given, log);
  made.auto_joins = given.cluster.auto_join;
  made.election_timeout = from.cluster.election_timeout;
  made.node_timeout = from.cluster.node_timeout;
  made.placement = placement_of(from.cluster);
  made.founding_replicas = from.cluster.replicas;
  made.slow_disk_threshold = from.cluster.slow_disk_threshold;
  made.log = [&log](cluster::links::severity how, std::string_view line) {
    if (how == cluster::links::severity::warning)
      log.warning("cluster", line);
    else
      log.info("cluster", line);
  };
  const bool begins = enter_cluster(from, alone, made, wait, log);
  made.on_failure = std::move(on_failure);
  made.on_removed = std::move(on_removed);
  // The alarms of a running node come from its view, but a superseded node
  // never gets that far after a restart.
  const auto report_superseded = [&log, &wait](const std::string& by) {
    const auto fault = superseded_fault(by);
    log.error("cluster", fault.name + ": " + fault.message);
    wait.raise({fault.name, fault.message, fault.details, base::wall_ms()});
  };
  made.superseded_by = read_superseded(from.node.data_dir);
  if (!made.superseded_by.empty())
    report_superseded(made.superseded_by);
  made.on_superseded = [&log, report_superseded,
                        directory = from.node.data_dir](const std::string& by) {
    if (const auto written = write_superseded(directory, by); !written)
      log.error("cluster", written.error().message);
    report_superseded(by);
  };
  made.on_site_promoted = [&log, directory = from.node.data_dir](
                            const cluster::members::known_node& contact,
                            const cluster::links::cluster_id& promoted) {
    restart_to_rejoin(directory, contact, promoted, log);
  };
  made.on_conflict = [&log, directory = from.node.data_dir](
                       const cluster::members::known_node& leader,
                       std::string_view what) {
    restart_after_conflict(directory, leader, what, log);
  };
  made.clock_lag = read_clock_lag(from.node.data_dir);
  made.on_clocks_disagree = [&wait](const std::string& text) {
    wait.clear("clocks_disagree");
    if (!text.empty())
      wait.raise({"clocks_disagree", text, {}, base::wall_ms()});
  };
  made.version = TROUPE_VERSION;
  made.answer = [&control, answers = std::move(answers)](
                  cluster::links::node_id, std::string question,
                  cluster::members::questions::reply done) {
    boost::asio::post(control,
                      [answers, question = std::move(question),
                       done = std::move(done)] { answers(question, done); });
  };
  log.info("cluster", "this is " + cluster::links::who(made.own)
                        + " of the cluster " + from.cluster.name + ", start "
                        + std::to_string(made.own.incarnation)
                        + "; it serves clients once a majority of "
                        + std::to_string(made.nodes.size())
                        + " nodes is connected");
  state_ = std::make_unique<state>(std::move(made), control, log);
  state_->configured = from.cluster;
  reloaded(from);
  changed(from, {});
  state_->begins = begins;
  state_->other_equal_settings = settings_that_must_match(from);
  state_->directory = from.node.data_dir;
  state_->kept = read_kept_copy(state_->directory);
  wait.set([its = state_.get(), missing = read_missing(state_->directory)] {
    return its->waits()
           + (missing.empty() ? ""
                              : "; after damage to its disk, this node waits "
                                "for a node that has what it lost: "
                                  + missing);
  });
  wait.offer_promotion(
    [this](const auto& request) { return promote(request); });
  wait.offer_fail_back([this] { return fail_back(); });
}

membership::~membership() = default;

void membership::join(actors::node_options& options) {
  if (!state_)
    return;
  state_->its.join(options);
  // Only nodes that are past this point agree on the cluster's time.
  while (!state_->raise.may_open(state_->raise_peers(), state_->its.has_time()))
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
  raise_data_version(base::oldest_cluster_version);
}

void membership::wait_for_place() const {
  if (!state_)
    return;
  // The steps of a rejoin end here, and a standby node has no clients.
  state_->its.wait_for_place(
    state_->begins, is_standby() || read_rejoin_contact(state_->directory));
  state_->save_member_list();
  state_->finish_repairs();
  if (state_->its.superseded_by().empty()) // else another rejoin may begin
    end_rejoin(state_->directory);
  state_->its.await_reports(state_->settings);
  state_->save_clock_lag();
}

void membership::follow_site(actors::shared_state& node) {
  if (!state_)
    return;
  state_->standby.emplace(
    state_->control, node, [this] { return state_->its.is_standby(); },
    [this] { return unattended_drain_of(state_->configured); });
  node.records.watch(
    std::string{shard::split_record::key},
    [its = state_.get()](const std::string& key, const auto* record) {
      if (record != nullptr && key == shard::split_record::key)
        its->announce_split(record->value);
    });
}

void membership::stop() {
  if (state_)
    state_->its.stop();
}

std::optional<std::int64_t> membership::wall_ms() const {
  // What the peers report is less exact than this node's own clock.
  constexpr std::int64_t tolerance_ms = 5'000;
  if (!state_)
    return base::wall_ms();
  const auto lag =
    state_->is_edge || is_standby() ? std::nullopt : state_->its.clock_lag();
  if (!lag)
    return std::nullopt;
  const auto agreed = state_->its.now_ms() + lag->count();
  const auto own = base::wall_ms();
  return std::abs(agreed - own) < tolerance_ms ? own : agreed;
}

bool membership::is_refilling() const {
  return state_ && !state_->its.has_place();
}

bool membership::is_standby() const noexcept {
  return state_ && state_->its.is_standby();
}

void membership::reload_certificates(const config::settings& from) {
  if (state_)
    state_->its.reload_certificates(files_of(from.cluster));
}

void membership::reloaded(const config::settings& configured) {
  if (state_)
    state_->settings = settings_that_should_match(configured);
}

void membership::changed(const config::settings& in_force,
                         const std::vector<std::string>& overridden) {
  if (!state_)
    return;
  state_->overridden = overridden;
  auto nodes = std::move(state_->configured.nodes); // Discovery has found them.
  state_->configured = in_force.cluster;
  state_->configured.nodes = std::move(nodes);
  state_->its.set_placement_options(placement_of(in_force.cluster));
}

void membership::look_around() {
  if (!state_)
    return;
  state_->its.look_around(
    without_settings(state_->settings, state_->overridden));
  state_->compare_settings();
  state_->warn_of_placement();
  state_->save_member_list();
  state_->save_clock_lag();
  state_->save_recovery_point();
  state_->finish_repairs();
  state_->may_found_alone =
    would_found_alone(state_->configured, state_->here, state_->its.list());
  try { // A node that joins after a finalization learns of it only now.
    raise_data_version(state_->its.required_version());
  } catch (const storage::storage_error& failure) {
    state_->log.warning("version", failure.what()); // it is tried again
  }
  const auto voters = voters_to_save(state_->its);
  // A node with a new disk leaves the shards for a moment and stays a member.
  // After a full stop, the lower count would let it take a used start number.
  if (voters < state_->voters && voters < state_->its.active_members())
    return;
  if (voters == 0 || voters == std::exchange(state_->voters, voters))
    return;
  try {
    storage::note_voters(state_->directory, voters);
  } catch (const storage::storage_error&) {
    state_->voters = 0; // it is tried again
  }
}

std::optional<cluster::members::cluster_view> membership::view() const {
  if (!state_)
    return std::nullopt;
  auto seen = state_->its.view();
  seen.may_found_alone = state_->may_found_alone.load();
  return seen;
}

cluster::members::site_status membership::sites() const {
  return state_ ? cluster::members::describe_sites(state_->its.view())
                : cluster::members::site_status{};
}

base::cluster_version membership::data_version() const {
  return state_ ? state_->data_version : base::cluster_version{0};
}

void membership::raise_data_version(base::cluster_version version) {
  auto& member = its();
  if (version <= state_->data_version)
    return;
  storage::raise_format(state_->directory, version);
  state_->data_version = version;
  member.set_data_version(version);
  state_->log.info("version", "this node's data now needs a program that "
                              "supports cluster version "
                                + std::to_string(version));
}

std::vector<std::string> membership::others() const {
  std::vector<std::string> names;
  if (state_)
    for (const auto& x : state_->its.nodes())
      if (x.number != state_->here)
        names.push_back(x.name);
  return names;
}

void membership::ask(const std::vector<std::string>& nodes,
                     const std::string& question,
                     std::chrono::milliseconds patience,
                     std::function<void(std::vector<said>)> told) {
  if (!state_)
    return told({});
  const auto known = state_->its.nodes();
  std::vector<cluster::links::node_id> whom;
  for (const auto& name : nodes)
    for (const auto& x : known)
      if (x.name == name)
        whom.push_back(x.number);
  state_->its.asked().ask(
    whom, question, std::chrono::steady_clock::now() + patience,
    [this, known,
     told = std::move(told)](std::vector<cluster::members::node_answer> all) {
      boost::asio::post(state_->control, [known, told, all = std::move(all)] {
        std::vector<said> made;
        for (const auto& x : all)
          for (const auto& one : known)
            if (one.number == x.from)
              made.push_back({one.name, x.came, x.text});
        told(std::move(made));
      });
    });
  state_->watch();
}

cluster::members::member& membership::its() const {
  if (!state_)
    throw std::runtime_error{
      "this node is not in a cluster: cluster.enable is false"};
  return state_->its;
}

void membership::join_node(const config::cluster_node& x,
                           const std::string& site) {
  its().change_nodes([&](cluster::members::node_list& all) {
    all.join({cluster::links::node_id{x.number}, x.name, x.address, site});
  });
}

bool membership::remove_node(const std::string& name) {
  const auto list = its().list();
  if (const auto* x = list.find(name);
      x != nullptr && x->is == cluster::members::node_list::standing::edge) {
    its().change_nodes([&](cluster::members::node_list& all) {
      all.remove_edge(x->who.number);
    });
    return true;
  }
  if (const auto* x = list.find(name);
      x != nullptr && x->is != cluster::members::node_list::standing::member
      && x->is != cluster::members::node_list::standing::lost)
    return x->is == cluster::members::node_list::standing::removed;
  std::set<cluster::links::node_id> up;
  for (const auto& x : its().view().nodes)
    if ((x.here || x.up) && !x.says.disk.suspended)
      up.insert(x.number);
  its().change_nodes([&](cluster::members::node_list& all) {
    all.leave(name, up, its().sites());
  });
  return false;
}

base::result<void> membership::set_replicas(std::uint32_t replicas) {
  return its().set_replicas(replicas);
}

base::result<cluster::members::promotion_preview>
membership::promote(const cluster::members::promotion_request& request) {
  if (!state_)
    return base::error{
      base::error_kind::conflict,
      "this node is not in a cluster: cluster.enable is false"};
  auto preview = request_promotion(
    state_->directory, state_->its.facts_for_promotion(), request, state_->log);
  if (preview && request.accepts_loss)
    state_->its.announce_promotion();
  return preview;
}

base::result<std::string> membership::fail_back() {
  const auto facts = its().facts_for_promotion();
  return request_fail_back(state_->directory, facts, state_->log);
}

base::result<void> membership::switch_site(std::string_view target) {
  return its().switch_site(target, state_->configured.standby_max_lag);
}

base::result<void> membership::cancel_site_switch() {
  return its().cancel_site_switch();
}

bool membership::let_lead(const std::string& name, bool leads) {
  const auto all = its().nodes();
  const auto found = std::find_if(
    all.begin(), all.end(), [&](const auto& x) { return x.name == name; });
  if (found == all.end())
    throw std::runtime_error{"there is no node " + name
                             + " in the cluster: see troupe ctl cluster "
                               "status"};
  its().let_lead(*found, leads);
  const auto now = its().view();
  return std::none_of(now.shards.begin(), now.shards.end(),
                      [&](const auto& x) { return x.leader == found->number; });
}

} // namespace troupe::server
