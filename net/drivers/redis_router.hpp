#pragma once
// Finds the Redis server that has a key, and follows fail-overs.

#include "net/drivers/failure.hpp"
#include "net/drivers/redis_client.hpp"

#include <map>

namespace troupe::net::drivers {

/// The connections of one thread to the primaries. All calls throw `failure`.
/// A new router then finds the primaries anew.
class redis_router {
public:
  using client_use = std::function<void(redis_client&, const patience&)>;

  /// Finds the primaries. `options` is borrowed.
  /// @param set_up  runs on each new connection to a primary; may be empty.
  redis_router(const redis_options& options, const patience& limit,
               client_use set_up = {});

  /// The primary that is believed to have `key`.
  endpoint primary_of(std::string_view key, const patience& limit);
  /// Connects if necessary. If `use` throws, that connection is closed, and
  /// the others stay usable.
  void with_server(const endpoint& server, const patience& limit,
                   const client_use& use);
  /// For health checks. It asks a cluster for its primaries first.
  void with_each_primary(const patience& limit, const client_use& use);
  /// Sends one command, and follows a cluster's redirections.
  /// @returns the reply, which may be an error.
  redis_reply ask(const redis_client::command& words, std::string_view key,
                  const patience& limit);

private:
  struct slot_range {
    std::int64_t first;
    std::int64_t last;
    endpoint primary;
  };

  void ask_sentinel(const endpoint& server, const patience& limit);
  void follow_sentinel(const patience& limit);
  void read_slots(const endpoint& node, const patience& limit);
  const slot_range* range_of(std::uint16_t slot) const;
  void set_ranges(std::vector<slot_range> ranges);
  std::vector<endpoint> primaries() const;

  const redis_options& options_;
  client_use set_up_;
  /// Ascending. Without a cluster, one range has all slots.
  std::vector<slot_range> ranges_;
  std::map<std::string, redis_client> clients_; ///< by `endpoint::text`
  std::optional<redis_client> sentinel_;
  std::size_t sentinel_failures_ = 0;
  std::chrono::steady_clock::time_point next_sentinel_query_{};
};

} // namespace troupe::net::drivers
