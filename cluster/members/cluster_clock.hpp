#pragma once
// What time it is for all nodes.

#include "shard/time_base.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

/// Returns the time on which a majority of the storing nodes agree, or nothing
/// if there is no such majority. Each clock of that majority has reached the
/// result, unless a later time is stored, so a minority expires nothing early.
/// @param clocks  those of the nodes that are present, read at one moment.
/// @param voters  the number of storing nodes, with the absent ones.
std::optional<std::int64_t>
majority_time(const std::vector<shard::clock_at_start>& clocks,
              std::size_t voters);

/// Expiry, delays and Wills go by the time of whoever leads a shard, so all
/// nodes have to mean the same by it, whatever their wall clocks show. A node
/// that starts takes the time of those that run. If none does, it waits for a
/// `majority_time`. No clock, thread or socket; times are milliseconds since
/// 1970.
class cluster_clock {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// What nodes tell each other, as soon as they are connected and whenever it
  /// has changed.
  struct telling {
    bool known = false;   ///< `now` is the cluster's time, and no wall clock
    std::int64_t now = 0; ///< of the sender
    std::int64_t greatest = 0; ///< that it has stored
    friend bool operator==(const telling&, const telling&) = default;
  };

  /// @param nodes  the storing nodes of the cluster. With 0, this node has no
  /// say
  ///               and only takes the time of the others.
  cluster_clock(std::uint32_t self, std::size_t nodes)
    : self_(self),
      nodes_(nodes) {}

  /// Takes this node's clock. A later call replaces an earlier one.
  void begin(time_point now, const shard::clock_at_start& own);
  void heard(std::uint32_t from, const telling& x, time_point now);
  /// There is no link to `peer` any more.
  void lost(std::uint32_t peer);

  /// What to tell others; nullopt before `begin`.
  std::optional<telling> tells(time_point now) const;
  bool known() const noexcept { return agreed_.has_value(); }
  /// The time of all, once it is known.
  std::int64_t at(time_point now) const;
  /// If a majority is present and does not agree: by how many milliseconds the
  /// clock of each peer is ahead of this node's. Otherwise it is empty.
  std::map<std::uint32_t, std::int64_t> disagreement() const;

private:
  struct reading {
    time_point taken_at{};
    std::int64_t shown = 0;
    std::int64_t greatest = 0;

    std::int64_t at(time_point now) const;
  };

  void decide(time_point now);

  std::uint32_t self_;
  std::size_t nodes_;
  std::optional<std::chrono::milliseconds> jump_max_;
  std::map<std::uint32_t, reading> waiting_; ///< with this node, after `begin`
  std::optional<reading> agreed_;
};

std::string encode(const cluster_clock::telling& x);
/// @throws cluster::record_error
cluster_clock::telling decode_telling(std::string_view in);

} // namespace troupe::cluster::members
