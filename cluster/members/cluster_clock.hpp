#pragma once
// What time it is for all nodes.

#include "shard/time_base.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::cluster::members {

/// Expiry, delays and Wills go by the time of whoever leads a shard, so all
/// nodes have to mean the same by it, whatever their wall clocks show. A node
/// that starts takes the time of those that run. If none does, the node with
/// the lowest number among a majority says what time it is. No clock, thread or
/// socket; times are milliseconds since 1970.
class cluster_clock {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// What nodes tell each other, as soon as they are connected and whenever it
  /// has changed.
  struct telling {
    bool known = false;        ///< `now` is the time of all
    std::uint32_t lowest = 0;  ///< of nodes without that time, as it sees them
    std::int64_t now = 0;      ///< of the sender
    std::int64_t greatest = 0; ///< that it has stored
    friend bool operator==(const telling&, const telling&) = default;
  };

  /// @param nodes  the storing nodes of the cluster. With 0, this node has no
  /// say
  ///               and only takes the time of the others.
  cluster_clock(std::uint32_t self, std::size_t nodes)
    : self_(self),
      nodes_(nodes) {}

  /// What this node would go on with if it were alone.
  void begin(time_point now, const shard::clock_at_start& own);
  void heard(std::uint32_t from, const telling& x, time_point now);
  /// There is no link to `peer` any more.
  void lost(std::uint32_t peer);

  /// What to tell others; nullopt before `begin`.
  std::optional<telling> tells(time_point now) const;
  bool known() const noexcept { return known_; }
  /// The time of all, once it is known.
  std::int64_t at(time_point now) const;

private:
  void decide();
  std::uint32_t lowest_seen() const;

  std::uint32_t self_;
  std::size_t nodes_;
  bool begun_ = false;
  bool known_ = false;
  time_point since_{};
  std::int64_t then_ = 0; ///< at `since_`
  std::int64_t greatest_ = 0;
  std::map<std::uint32_t, telling> others_; ///< that have no time either
};

std::string encode(const cluster_clock::telling& x);
/// @throws cluster::record_error
cluster_clock::telling decode_telling(std::string_view in);

} // namespace troupe::cluster::members
