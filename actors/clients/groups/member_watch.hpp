#pragma once
// Finds the members of shared groups that do not acknowledge a message.

#include "actors/clients/groups/stall_detector.hpp"
#include "shard/client_ref.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::actors {

class client_reactor;
class session;

struct hung_member {
  std::string client_id;
  std::string subscription; ///< `$share/NAME/FILTER` of its oldest message
  std::size_t unacknowledged = 0;
  std::chrono::seconds waited{};
};

/// Watches the members on one reactor, and carries out
/// `mqtt.shared_ack_timeout`. A message's time counts from when it has become
/// its member's oldest, so a member that is merely slow is left alone. Belongs
/// to its reactor's thread, except for `hung`.
class member_watch {
public:
  static constexpr std::chrono::seconds hung_after =
    stall_detector::timeout_max;

  explicit member_watch(client_reactor& on) : reactor_(on) {}

  /// The client has joined a group. It is watched until its connection ends.
  void add(shard::client_ref who) {
    members_[connection_number(who)].who = who;
  }
  /// Call once a second.
  void look();
  /// As of the last `look`. Thread-safe.
  std::vector<hung_member> hung() const;

private:
  struct watched {
    shard::client_ref who;
    /// These two identify its oldest message. The address is only compared.
    std::uint16_t packet_identifier = 0;
    const void* message = nullptr;
    std::chrono::seconds waited{};
  };

  void look_at(watched& member, session& its, std::vector<hung_member>& hung);

  client_reactor& reactor_;
  std::map<std::uint64_t, watched> members_; ///< by `connection_number`
  mutable std::mutex mutex_;
  std::vector<hung_member> hung_; ///< guarded by `mutex_`
};

} // namespace troupe::actors
