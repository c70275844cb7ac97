#pragma once
// What an operator asks of a promotion, and is told about it. Data only.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cluster::members {

struct promotion_request {
  bool accepts_loss = false; ///< Without it, nothing is changed.
  /// How long the Wills of the connected clients wait for those to return.
  std::chrono::milliseconds will_hold = std::chrono::minutes{10};
};

struct promotion_preview {
  std::string site{};
  /// What was acknowledged before this time is kept. Milliseconds since 1970.
  std::int64_t recovery_point_ms = 0;
  /// The site's other storing nodes, which set their data aside and rejoin.
  std::vector<std::string> rejoining{};
  /// The storing nodes of the other site, which stop as superseded.
  std::vector<std::string> lost{};
  bool abandons_switch = false;
  /// The site's storing nodes that do not answer, and may have a newer copy.
  std::vector<std::string> not_compared{};
  /// The node of this site that was promoted before, and is taken for lost.
  std::string replaces{};
};

} // namespace troupe::cluster::members
