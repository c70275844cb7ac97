#include "server/health.hpp"

#include "actors/clients/access/shared_refusals.hpp"
#include "actors/clients/events/event_reports.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/operations/version_steps.hpp"
#include "actors/options/access_control.hpp"
#include "actors/routing/quota_exemptions.hpp"
#include "actors/shards/node_storage.hpp"
#include "base/process_limits.hpp"
#include "base/wall_time.hpp"
#include "rules/sinks/without_quote.hpp"
#include "server/membership/conflict_file.hpp"
#include "server/membership/membership.hpp"
#include "server/monitoring/backend_monitoring.hpp"
#include "server/monitoring/disk_alarms.hpp"
#include "server/monitoring/hashing_alarm.hpp"
#include "server/monitoring/log.hpp"
#include "server/monitoring/member_alarm.hpp"
#include "server/monitoring/process_figures.hpp"
#include "server/monitoring/tenant_metrics.hpp"
#include "server/settings/options.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"
#include "server/upgrade/upgrade_monitoring.hpp"

#include <boost/algorithm/string/join.hpp>
#include <boost/json.hpp>

namespace troupe::server {

namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using steady = std::chrono::steady_clock;

constexpr milliseconds often{1'000};
/// Counting open files is work where there are many.
constexpr unsigned looks_per_count = 10;

/// Whether this node applies the only shard, and others could share that work.
bool would_gain_by_split(
  const actors::shared_state& node,
  const std::optional<cluster::members::cluster_view>& view) {
  if (node.shard_count() != 1)
    return false;
  const auto* self = view ? view->find(view->here) : nullptr;
  return self != nullptr ? view->has_replicas(*self) : node.reactors.size() > 1;
}

void update_grant_alarm(actors::alarm_board& board,
                        const std::vector<std::string>& refused,
                        std::int64_t now_ms) {
  constexpr std::string_view name = "head_office_refused";
  if (refused.empty()) {
    board.clear(name, now_ms);
    return;
  }
  auto list = printable(boost::algorithm::join(refused, ", "));
  if (refused.size() == actors::refused_accounts::names_max)
    list += ", and perhaps more";
  board.raise(name,
              "these accounts were refused, because they have neither a tenant "
              "nor the namespace @head-office; see troupe ctl tenant assign: "
                + list,
              {{"accounts", list}}, now_ms);
}

} // namespace

/// When each reactor was asked and has answered; shared with what it posts.
struct health::answers {
  explicit answers(std::size_t count) : answered(count) {}
  steady::time_point asked;
  std::vector<std::atomic<std::int64_t>> answered; ///< of `asked`, in ms; -1
};

health::health(boost::asio::io_context& control, actors::node& of,
               membership& cluster, log_writer& log,
               const backend_set& backends, const config::settings& settings,
               const net::tls_context* https)
  : node_(of),
    cluster_(cluster),
    log_(log),
    backends_(backends),
    timer_(control),
    rules_(health_options_of(settings)) {
  reloaded(settings, https);
  change(settings, of.options().listeners);
  of.alarms().listen([this](const actors::alarm& x) { tell(x); });
}

health::~health() { node_.alarms().listen({}); }

void health::change(const config::settings& settings,
                    const std::vector<actors::listener_options>& listeners) {
  rules_.set_options(health_options_of(settings));
  explicit_head_office_ = settings.auth.explicit_head_office;
  clock_differs_ = settings.alarms.clock_jump;
  site_alarm_.set_lag_max(settings.cluster.standby_max_lag);
  kept_limits_ = {settings.retainer.max_retained_messages,
                  settings.delayed.max_delayed_messages};
  brokers_every_ = node_options_of(settings, {}).sys_message_interval;
  node_.alarms().set_history(settings.alarms.history);
  alarm_recorder_.set_limit(settings.alarms.history);
  refuse_at_ = settings.overload.enable ? settings.overload.memory_high : 0;
  memory_limit_ = settings.overload.memory_limit
                    ? settings.overload.memory_limit->count
                    : base::usable_memory();
  certificates_.read_listeners(settings, listeners);
}

std::vector<used_certificate> health::certificates() {
  certificates_.follow(node_.shared().records, backends_);
  return certificates_.all();
}

void health::start() {
  look();
  arm();
}

void health::stop() {
  stopped_ = true; // a wait may have ended already, its handler on the way
  timer_.cancel();
  node_.shared().discards.report(node_.shared());
}

void health::arm() {
  timer_.expires_after(often);
  timer_.async_wait([this](const boost::system::error_code& cancelled) {
    if (cancelled || stopped_)
      return;
    look();
    arm();
  });
}

void health::ask_reactors() {
  const auto count = node_.options().actors.reactors;
  if (answers_)
    for (const auto& x : answers_->answered)
      if (x.load() < 0)
        return; // who has not answered is not asked again
  answers_ = std::make_shared<answers>(count);
  for (auto& x : answers_->answered)
    x.store(-1);
  answers_->asked = steady::now();
  node_.on_each_reactor([to = answers_](std::size_t i) {
    to->answered.at(i).store(
      std::chrono::duration_cast<milliseconds>(steady::now() - to->asked)
        .count());
  });
}

health_figures health::figures() {
  health_figures x;
  const auto now = steady::now();
  x.wall_ms = base::wall_ms();
  x.steady = std::chrono::duration_cast<milliseconds>(now.time_since_epoch());
  if (looks_++ % looks_per_count == 0) {
    const auto process = figures_without_heap();
    files_ = process.open_files;
    files_max_ = process.max_files;
  }
  x.files = files_;
  x.files_max = files_max_;
  x.memory = resident_bytes();
  x.memory_max = memory_limit_;
  const auto load = node_.load();
  x.waiting = load.uncommitted_bytes + load.queued_bytes + load.unsent_bytes;
  x.blocked = load.blocked;
  x.overload = static_cast<int>(load.level);
  for (const auto& on : node_.shared().reactors)
    x.sessions_ended += on->numbers().overload_ended.load();
  x.publishers_waiting = load.publishers;
  x.slowed = load.slowed;
  x.locked_address = node_.admission().locked_address(now);
  if (x.locked_address.empty())
    x.locked_address = actors::shared_refusals{node_.shared()}.locked_address();
  if (auto* disk = node_.storage()) {
    x.disk = static_cast<int>(disk->space());
    x.disk_free = disk->free_bytes();
  }
  if (answers_)
    for (const auto& one : answers_->answered) {
      const auto took = one.load();
      x.reactor_delays.push_back(
        took >= 0
          ? milliseconds{took}
          : std::chrono::duration_cast<milliseconds>(now - answers_->asked));
    }
  for (auto& one : certificates()) {
    x.certificates.push_back({std::move(one.file), std::move(one.subject),
                              one.expires_at_ms,
                              one.used_by == used_certificate::of_cluster});
    if (one.is_crl())
      x.certificates.back().crl_warning_max = milliseconds{one.warning_max_ms};
  }
  return x;
}

void health::look() {
  node_.hops(); // moves the window of the recent percentiles on
  auto now = figures();
  cluster_.look_around();
  const auto view = cluster_.view();
  if (would_gain_by_split(node_.shared(), view))
    now.shard_load =
      node_.shared().reactors.front()->numbers().shard_permille.load() / 1e3;
  auto& board = node_.alarms();
  auto found = rules_.look(now);
  found.push_back(hung_member_alarm(node_.shared()));
  if (const auto& access = node_.options().access;
      access && access->password_pool)
    found.push_back(
      hashing_alarm(access->password_pool->count(), steady::now()));
  if (view) {
    found.append_range(cluster_rules_.look(*view, now.steady, clock_differs_));
    tell_brokers(*view, now.steady);
    actors::advance_version(node_.shared());
    found.push_back(verification_alarm(node_.shared()));
    found.push_back(site_alarm_.check(cluster_.sites(), now.steady));
    // Only a start sets data aside, so a healthy node's disk is read once.
    if (may_have_conflict_ && node_.options().storage) {
      found.push_back(conflict_alarm(node_.options().storage->directory));
      may_have_conflict_ = found.back().active;
    }
  }
  for (auto& x : found)
    if (x.active)
      board.raise(x.name, std::move(x.message), std::move(x.details),
                  now.wall_ms);
    else
      board.clear(x.name, now.wall_ms);
  if (!explicit_head_office_ && node_.shared().tenants.has_tenants())
    board.raise("implicit_head_office",
                "a client without a tenant reaches the topics of all tenants; "
                "give the head office's clients the namespace @head-office, "
                "and set auth.explicit_head_office = true",
                {}, now.wall_ms);
  else
    board.clear("implicit_head_office", now.wall_ms);
  update_grant_alarm(board, node_.admission().ungranted().list(steady::now()),
                     now.wall_ms);
  update_backend_alarms(board, backends_.reports(), now.wall_ms);
  update_tenant_alarms(board, node_.shared().tenants.all_stats(), kept_limits_,
                       now.wall_ms);
  update_backlog_alarms(node_.shared(), now.wall_ms);
  actors::renew_reply_reserves(node_.shared());
  const auto bound = refuse_at_ * static_cast<double>(now.memory_max);
  memory_high_ =
    bound > 0
    && static_cast<double>(now.memory) > (memory_high_ ? 0.95 * bound : bound);
  node_.set_memory_high(memory_high_);
  alarm_recorder_.step(now.wall_ms);
  auto& shared = node_.shared();
  shared.discards.report(shared);
  actors::note_on_timelines(shared, shared.devices->refusals.take(now.wall_ms));
  ask_reactors();
}

void health::tell_brokers(const cluster::members::cluster_view& now,
                          milliseconds steady) {
  if (brokers_every_.count() == 0 || steady - brokers_told_ < brokers_every_)
    return;
  brokers_told_ = steady;
  const auto names = brokers_of(now);
  if (names.empty())
    return;
  protocol::message_options message;
  message.topic = "$SYS/brokers";
  message.payload = {reinterpret_cast<const std::uint8_t*>(names.data()),
                     names.size()};
  node_.publish(message);
}

void health::tell(const actors::alarm& what) const {
  const bool active = what.deactivated_ms == 0;
  log_.write({active ? actors::log_level::warning : actors::log_level::info,
              "alarm",
              active ? what.name + ": "
                         + rules::sinks::without_quote(what.message,
                                                       "see troupe ctl alarms")
                     : what.name + " is over",
              {},
              {}});
  actors::report_alarm(node_.shared(), what);
  json::object details;
  for (const auto& [name, value] : what.details)
    details[name] = value;
  // As EMQX has it: times in microseconds.
  json::object text{{"name", what.name},
                    {"message", what.message},
                    {"details", std::move(details)},
                    {"node", node_.options().name},
                    {"activate_at", what.activated_ms * 1'000}};
  if (!active)
    text["deactivate_at"] = what.deactivated_ms * 1'000;
  const auto payload = json::serialize(text);
  const auto topic = "$SYS/brokers/" + node_.options().name + "/alarms/"
                     + (active ? "activate" : "deactivate");
  protocol::message_options message;
  message.topic = topic;
  message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()),
                     payload.size()};
  node_.publish(message);
}

} // namespace troupe::server
