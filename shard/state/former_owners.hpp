#pragma once
// Clients whose publications may come behind those of their next connection.

#include "protocol/hash.hpp"
#include "shard/client_ref.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::shard {

/// Connections that have lost or left a session of one shard while publications
/// of theirs may have been on their way to others. The session may have ended
/// since, so this is no part of its row. Mostly empty, or nearly.
class former_owners {
public:
  using time_point = std::chrono::steady_clock::time_point;
  struct one {
    /// `hash64` of the Client Identifier. Should two have the same, a
    /// connection is fenced that has no session any more.
    std::uint64_t client = 0;
    client_ref who;
    time_point until;
    std::uint64_t epoch = 0;
  };
  // The limits of `add_for_a_while`.
  static constexpr std::chrono::minutes kept_for{1};
  static constexpr std::size_t most = 16'384;

  former_owners() = default;
  explicit former_owners(std::vector<one> all) : all_(std::move(all)) {}

  /// Keeps the connection until it is settled, or its node's incarnation ends.
  void add(std::string_view client_id, client_ref who, std::uint64_t epoch) {
    all_.push_back(
      {protocol::hash64(client_id), who, time_point::max(), epoch});
  }
  /// Before `features::session_order`, when nodes did not settle every owner.
  void add_for_a_while(std::string_view client_id, client_ref who,
                       time_point now) {
    expire(now);
    if (all_.size() >= most)
      all_.erase(all_.begin());
    all_.push_back({protocol::hash64(client_id), who, now + kept_for});
  }
  /// Whom `next` has to fence. Its own node keeps the order without.
  std::vector<client_ref> before(std::string_view client_id, client_ref next,
                                 time_point now) {
    expire(now);
    std::vector<client_ref> found;
    const auto client = protocol::hash64(client_id);
    for (const auto& x : all_)
      if (x.client == client && x.who.life != next.life)
        found.push_back(x.who);
    return found;
  }
  bool has_epoch(std::uint64_t epoch) const {
    return std::any_of(all_.begin(), all_.end(),
                       [&](const one& x) { return x.epoch == epoch; });
  }
  /// Nothing of `who` is on its way any more.
  void settle(client_ref who) {
    std::erase_if(all_, [&](const one& x) { return x.who == who; });
  }
  /// Likewise of all in earlier lives of that node.
  void end_before(node_life life) {
    std::erase_if(all_,
                  [&](const one& x) { return is_before(x.who.life, life); });
  }
  /// The owner with this epoch has closed with no publish on its way.
  void settle_epoch(std::uint64_t epoch) {
    if (epoch != 0)
      std::erase_if(all_, [&](const one& x) { return x.epoch == epoch; });
  }

  /// The oldest first.
  const std::vector<one>& all() const noexcept { return all_; }

private:
  void expire(time_point now) {
    if (!all_.empty() && all_.front().until <= now)
      std::erase_if(all_, [&](const one& x) { return x.until <= now; });
  }

  std::vector<one> all_;
};

} // namespace troupe::shard
