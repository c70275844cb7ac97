#pragma once
// Ends idle MQTT 3 sessions when others would be refused for lack of room.

#include "actors/operations/idle_sessions.hpp"
#include "actors/quotas/backlog_shares.hpp"
#include "actors/shards/shared_state.hpp"
#include "base/background_task.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::actors {

/// It makes room in three cases: a login finds its tenant at `max_sessions`, an
/// idle session's backlog reaches a quota, or the disk is almost full. Each
/// node acts for its own clients and replicas. It has to outlive the
/// reactors' run. Thread-safe.
class idle_reaper final : public place_finder {
public:
  explicit idle_reaper(shared_state& node) : node_(node) {}

  /// Call both while the node runs. A node that starts none ends no session.
  void start();
  void stop();

  bool ask_for_place(const std::string& tenant, shard::client_ref who) override;

private:
  void free_places(bool may_end);
  void relieve_quotas();
  /// Ends the other idle subscribers of a filter that stays too large.
  void end_sharers(const filter_place& place, const offline_session& ended);
  void relieve_disk();
  void note_ended(std::size_t count, const std::string& why);

  shared_state& node_;
  std::mutex mutex_; ///< guards the next two
  bool is_running_ = false;
  std::map<std::string, std::vector<shard::client_ref>> waiting_; ///< by tenant
  std::map<std::string, idle_sessions> of_tenants_; ///< used by `places_` only
  // These two are used by `disk_` only.
  idle_sessions of_all_{node_, {}};
  /// The subscriptions of the session that was last ended for each backlog.
  std::map<filter_place, std::vector<shard::subscription_record>> last_ended_;
  std::atomic<shard::time_point> alarm_until_{shard::time_point::min()};
  base::background_task places_;
  base::background_task disk_;
};

} // namespace troupe::actors
