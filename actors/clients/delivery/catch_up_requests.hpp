#pragma once
// The barriers that one reactor's clients ask shards for.

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::actors {

class client_reactor;

/// All clients that ask a shard for the same kind of barrier before its batch
/// leaves share one request. Belongs to its reactor's thread.
class catch_up_requests {
public:
  explicit catch_up_requests(client_reactor& on);
  void grow(std::size_t shards) { latest_.resize(2 * shards); }
  /// See `client_reactor::after_catch_up`.
  void add(std::uint16_t shard, bool catches_up, std::function<void()> then);

private:
  using waiters = std::vector<std::function<void()>>;

  client_reactor& reactor_;
  /// Of the latest request, by shard and kind. Its answer owns them.
  std::vector<std::weak_ptr<waiters>> latest_;
};

} // namespace troupe::actors
