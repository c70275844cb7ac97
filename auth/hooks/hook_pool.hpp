#pragma once
// The connections of one node to a hook server.

#include "auth/hooks/hook_dialer.hpp"
#include "auth/hooks/instance_health.hpp"

#include <array>
#include <list>

namespace troupe::auth::hooks {

struct pooled_connection {
  std::string address;
  std::unique_ptr<hook_connection> connection;
  hook_time answered_at; ///< at first that of OnProviderLoaded
  std::uint64_t id = 0;
  /// When it last had a usable answer to each kind of call.
  std::array<hook_time, hook_point_count> served_at{};
  hook_time avoided_until{}; ///< Others have served what it has failed.
  std::map<std::int32_t, queued_call> open{}; ///< oldest first
  bool has_served = false;                    ///< It has answered a call.
  bool is_retired = false; ///< It gets no more calls, and ends with its last.
  std::optional<std::string> failure{}; ///< It is broken.

  net::drivers::grpc_channel& channel() const { return connection->channel(); }
};

/// Keeps `pool_size` connections, and does their I/O. It never blocks on one
/// connection, unless the server has stopped reading. For the server's thread.
class hook_pool {
public:
  /// @throws std::system_error
  hook_pool(const hook_mailbox& mailbox, broker_facts broker);
  ~hook_pool();

  /// Closes the connections that are at their end, and replaces them. A broken
  /// one must have no open call.
  /// @returns the newest connection if there are new ones, and otherwise null.
  const hook_connection* maintain(hook_time now);
  std::list<pooled_connection>& members() noexcept { return members_; }
  std::size_t open_calls() const noexcept;
  /// How many calls the server takes at once on all usable connections.
  std::size_t capacity() const;
  /// Why the server is down; empty if a connection is usable or may be soon.
  std::string outage() const;

  /// The connection with the fewest open calls. Null if none has room.
  pooled_connection* choose();
  /// Whether the call needs `choose_for`.
  bool is_choosy(const queued_call& call) const noexcept {
    return call.failures != 0 || call.verdicts != 0 || !health_.empty();
  }
  /// Avoids failing instances, and the connections that the call has tried. A
  /// repetition takes the one that has answered last. One must have room.
  pooled_connection& choose_for(const queued_call& call, hook_time now);
  bool has_untried(const queued_call& call) const;
  /// Blames the instances that have failed the call, which `on` has served.
  void served(pooled_connection& on, const queued_call& call, hook_time now);
  /// Blames an instance that is silent or unavailable, if others may work.
  void missed(pooled_connection& on, const queued_call& call,
              const std::string& reason, hook_time now);
  /// The instances that fail, in words; mostly empty.
  std::string review_instances(hook_time now);
  /// Retires the connections to the address that have been silent `since`.
  void distrust(const std::string& address, hook_time since);

  void flush(const net::drivers::patience& limit);
  /// Reads what has arrived. The bell of the mailbox ends the wait.
  void receive(std::chrono::milliseconds wait_max);
  /// Calls OnProviderUnloaded once for each address.
  void unload(const net::drivers::patience& limit);

private:
  hook_dialer dialer_;
  instance_health health_;
  std::uint64_t last_id_ = 0;
  std::list<pooled_connection> members_; ///< The last one chosen is at the end.
  hook_time next_top_up_{};
  int epoll_;
};

} // namespace troupe::auth::hooks
