#pragma once
// The order in which waiting publishers are read.

#include "shard/client_ref.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <queue>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Shares bytes equally among tenants, and each tenant's bytes equally among
/// its clients (weighted fair queuing). A client that has had less than its
/// share is next, so one that publishes rarely never waits behind a flood. Not
/// thread-safe.
class publisher_queue {
public:
  /// A client that sends less than its share can save up this many bytes, less
  /// its backlog.
  static constexpr double savings_max = 8'192;

  struct request {
    shard::client_ref who;
    std::uint32_t bytes = 0;
    /// The virtual time at which the client's last request ended, as `take` has
    /// returned it; else 0.
    double served_until = 0;
    std::uint32_t backlog = 0; ///< the part of `bytes` behind the first packet
    std::uint32_t rivals = 0;  ///< that were waiting when it was added
  };

  bool empty() const noexcept { return size_ == 0; }
  std::size_t size() const noexcept { return size_; }
  /// @param tenant  any number that tells tenants apart.
  void add(std::uint64_t tenant, request what);
  /// The size of the request that is next. There must be one.
  std::uint32_t next_bytes() const {
    return tenants_.at(turns_.begin()->second).waiting.top().bytes;
  }
  /// Removes the request that is next. There must be one.
  request take();

private:
  struct ends_later {
    bool operator()(const request& a, const request& b) const noexcept {
      return std::pair{a.served_until, a.rivals}
             > std::pair{b.served_until, b.rivals};
    }
  };
  struct tenant_queue {
    std::priority_queue<request, std::vector<request>, ends_later> waiting;
    double time = 0; ///< the bytes that a client has had if it always waited
  };

  std::map<std::uint64_t, tenant_queue> tenants_; ///< those with requests
  /// The same tenants, by the virtual time of their next turn.
  std::multimap<std::uint64_t, std::uint64_t> turns_;
  /// The same for the other tenants, which must not gain by having paused.
  std::map<std::uint64_t, std::uint64_t> next_turns_;
  std::uint64_t time_ = 0;   ///< of the latest turn
  std::uint64_t served_ = 0; ///< all bytes
  std::size_t size_ = 0;
};

} // namespace troupe::actors
