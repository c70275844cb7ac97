#pragma once
// Which process is a peer, and which of the connections with it count.

#include "cluster/links/hello.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

namespace troupe::cluster::links {

/// What a node knows of one other node. Both may dial at the same time, and
/// one may see a connection break before the other does, yet one connection is
/// left in each lane: the node with the lower number chooses, and keeps the
/// first one until it learns that the other node has closed it. No socket, no
/// clock.
class pairing {
public:
  /// A connection on this side, by its lane and its attempt.
  struct place {
    links::lane lane = lane::consensus;
    std::uint64_t attempt = 0;
    friend bool operator==(const place&, const place&) = default;
  };
  struct verdict {
    std::optional<ending> refused;
    std::vector<place> give_way; ///< to be closed before the new one is used
  };

  /// @param incarnation  the latest that was seen in earlier lives of this
  ///                     node; 0: none.
  explicit pairing(std::uint64_t incarnation = 0) : incarnation_(incarnation) {}

  /// A connection begins: sets the attempts in what it will say first.
  place begin(hello& own);
  /// Each one that began ends once.
  void end(const place& x);

  /// The peer has introduced itself on the connection `x`, whose own words are
  /// `own`.
  verdict judge(const place& x, const hello& own, const hello& theirs);
  /// Both sides have accepted `x`. @returns what has to give way.
  std::vector<place> come_up(const place& x, const hello& theirs);

  std::uint64_t incarnation() const noexcept { return incarnation_; }
  /// Whether the lane has a connection that was chosen.
  bool has(lane x) const noexcept { return at(x).chosen.has_value(); }

private:
  struct choice {
    std::uint64_t attempt = 0; ///< on this side
    std::uint64_t theirs = 0;  ///< on the other side
  };
  struct lane_state {
    std::uint64_t last_attempt = 0;
    std::set<std::uint64_t> open;
    std::optional<choice> chosen;
  };
  lane_state& at(lane x) { return lanes_[static_cast<std::size_t>(x)]; }
  const lane_state& at(lane x) const {
    return lanes_[static_cast<std::size_t>(x)];
  }
  void choose(const place& x, const hello& theirs,
              std::vector<place>& give_way);

  std::uint64_t incarnation_;
  std::uint64_t instance_ = 0;
  std::array<lane_state, lanes> lanes_;
};

} // namespace troupe::cluster::links
