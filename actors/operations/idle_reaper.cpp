#include "actors/operations/idle_reaper.hpp"

#include "actors/operations/offline_sessions.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/reactor.hpp"
#include "base/features/expiry.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

namespace {
namespace reaping {

constexpr std::string_view alarm_name = "sessions_reclaimed";
constexpr std::chrono::hours alarm_duration{1};
constexpr std::size_t sessions_per_round = 1'000;
/// The disk is almost full within this distance of `storage.full_space`.
constexpr std::uint64_t last_bytes_max = std::uint64_t{256} << 20;

bool holds(const offline_session& session,
           const shard::subscription_record& wanted) {
  return std::ranges::any_of(session.subscriptions, [&](const auto& x) {
    return x.held() && x.filter == wanted.filter
           && x.share_name == wanted.share_name;
  });
}

/// Whether the backlog can be a noticeable part of what such a tenant stores.
bool burdens(const offline_session& session, std::uint64_t bytes,
             const shard::tenant_counts& tenants) {
  for (const auto& x : session.subscriptions)
    for (const auto& [name, total] : tenants)
      if (const auto level = x.filter.substr(0, x.filter.find('/'));
          x.held() && bytes > total / 1'000
          && (level == name || level == "+" || level == "#"))
        return true;
  return false;
}

} // namespace reaping
} // namespace

void idle_reaper::start() {
  node_.places.store(this);
  const auto report = [this](const std::string& what) {
    node_.log({log_level::error, "session.reclaimed",
               "cannot end idle sessions: " + what});
  };
  places_.start({.name = "idle-places",
                 .on_error = report,
                 .on_stop = [this] { free_places(false); }},
                [this] {
                  free_places(
                    has_feature(node_, base::features::idle_sessions));
                  return base::background_task::until_woken;
                });
  disk_.start({.name = "idle-disk", .on_error = report}, [this] {
    if (node_.storage != nullptr) {
      relieve_quotas();
      relieve_disk();
    }
    if (node_.options.world.now() > alarm_until_.load())
      node_.alarms.clear(reaping::alarm_name, node_.options.world.wall_ms());
    return std::chrono::seconds{1};
  });
  if (node_.storage != nullptr)
    node_.storage->shares().await_reviews([this] { disk_.wake(); });
  const std::lock_guard lock(mutex_);
  is_running_ = true;
}

void idle_reaper::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_running_ = false;
  }
  places_.stop();
  disk_.stop();
}

void idle_reaper::note_ended(std::size_t count, const std::string& why) {
  if (count == 0)
    return;
  alarm_until_ = node_.options.world.now() + reaping::alarm_duration;
  node_.alarms.raise(reaping::alarm_name,
                     "MQTT 3 sessions that were offline for over two hours "
                     "have been ended with their messages, because "
                       + why + ". The log names them under session.reclaimed",
                     {{"count", std::to_string(count)}},
                     node_.options.world.wall_ms());
}

// ---- a tenant's sessions ---------------------------------------------------

bool idle_reaper::ask_for_place(const std::string& tenant,
                                shard::client_ref who) {
  assert(!tenant.empty());
  const std::lock_guard lock(mutex_);
  if (is_running_) {
    waiting_[tenant].push_back(who);
    places_.wake();
  }
  return is_running_;
}

void idle_reaper::free_places(bool may_end) {
  std::unique_lock lock(mutex_);
  const auto asked = std::exchange(waiting_, {});
  lock.unlock();
  std::erase_if(of_tenants_, [this](const auto& entry) {
    return !node_.tenants.find(entry.first);
  });
  for (const auto& [tenant, clients] : asked) {
    // Two nodes may have ended the same session for two logins.
    const auto stats = node_.tenants.stats(tenant);
    const std::size_t excess =
      stats.max_sessions && stats.sessions > *stats.max_sessions ? 1 : 0;
    auto& idle = of_tenants_.try_emplace(tenant, node_, tenant).first->second;
    const auto ended =
      may_end ? idle.end_oldest(clients.size() + excess, places_.stop_token())
              : 0;
    note_ended(ended, "the tenant " + tenant + " has reached its max_sessions");
    for (std::size_t i = 0; i < clients.size(); ++i) {
      auto& on = *node_.reactors[clients[i].reactor];
      on.post([&on, who = clients[i], has_place = i < ended] {
        if (has_place)
          on.router().to_client(who, claim_late{});
        else
          on.router().to_client(who, claim_refused{});
      });
    }
  }
}

// ---- the disk --------------------------------------------------------------

void idle_reaper::relieve_quotas() {
  auto& shares = node_.storage->shares();
  const auto tenants = node_.tenants.storage().nearly_full_tenants();
  auto backlogs = shares.held();
  std::erase_if(backlogs, [&](const held_backlog& x) {
    return !x.is_over_quota && tenants.empty();
  });
  if (backlogs.empty())
    return last_ended_.clear();
  std::vector<std::string> ids;
  for (const auto& x : backlogs)
    ids.insert(ids.end(), x.sessions.begin(), x.sessions.end());
  std::vector<session_answer> found;
  if (!ids.empty() && has_feature(node_, base::features::idle_sessions))
    if (auto answers = find_sessions(node_, ids))
      found = std::move(*answers);
  // A backlog is listed until the next sweep, although its session has ended.
  const auto is_gone_or_idle = [](const session_answer& x) {
    return is_idle(x) || (!x.offline && !x.owner);
  };
  std::map<filter_place, bool> is_spared;
  std::vector<std::pair<const held_backlog*, const offline_session*>> victims;
  std::span rest{found};
  for (const auto& x : backlogs) {
    const auto own = rest.first(std::min(rest.size(), x.sessions.size()));
    rest = rest.subspan(own.size());
    is_spared[x.place] =
      !own.empty() && std::ranges::all_of(own, is_gone_or_idle);
    if (const auto idle = std::ranges::find_if(own, is_idle);
        is_spared[x.place] && idle != own.end()
        && (x.is_over_quota
            || reaping::burdens(*idle->offline, x.bytes, tenants)))
      victims.emplace_back(&x, &*idle->offline);
  }
  shares.review(is_spared);
  for (const auto& [backlog, session] : victims) {
    const auto ended = end_idle(node_, backlog->sessions);
    if (!ended)
      return shares.review({{backlog->place, false}});
    note_ended(*ended, "their backlog has reached a disk quota");
    end_sharers(backlog->place, *session);
  }
}

// A sweep names only the subscriber that is furthest behind, and not the
// filter. Firmware with random IDs leaves thousands of them.
void idle_reaper::end_sharers(const filter_place& place,
                              const offline_session& ended) {
  auto common = std::exchange(last_ended_[place], ended.subscriptions);
  std::erase_if(common, [&](const auto& x) {
    return !x.held() || !reaping::holds(ended, x);
  });
  if (common.empty())
    return;
  const auto absence_min = absence_of(ended).value_or(shard::idle_after) / 2;
  idle_sessions sharers{node_, {}, [&](const offline_session& session) {
                          return absence_of(session) >= absence_min
                                 && std::ranges::all_of(
                                   common, [&](const auto& x) {
                                     return reaping::holds(session, x);
                                   });
                        }};
  note_ended(sharers.end_oldest(~std::size_t{0}, disk_.stop_token()),
             "their backlog has reached a disk quota");
}

void idle_reaper::relieve_disk() {
  const auto& disk = *node_.storage;
  const auto low = disk.options().low_space;
  const auto last_bytes =
    std::min((low - std::min(low, disk.options().full_space)) / 4,
             reaping::last_bytes_max);
  if (disk.quota_space() != storage::space_level::enough
      && disk.quota_bytes() <= last_bytes
      && has_feature(node_, base::features::idle_sessions))
    note_ended(
      of_all_.end_oldest(reaping::sessions_per_round, disk_.stop_token()),
      "the disk is almost full");
}

} // namespace troupe::actors
