#pragma once
// Keeps a log readable when the same thing happens again and again.

#include "cluster/links/hello.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace troupe::cluster::links {

/// Lets one line of a kind through in each period. Kinds are a cause and the
/// member that it is about; all strangers are one, so that they cannot fill
/// memory either.
class log_gate {
public:
  using time_point = std::chrono::steady_clock::time_point;
  explicit log_gate(std::chrono::milliseconds period) : period_(period) {}

  /// @returns how many lines were kept back since the last one; std::nullopt:
  ///          this one is, too.
  std::optional<std::uint64_t> pass(node_id member, cause why, time_point now) {
    auto& its = kinds_[{member, why}];
    if (its.next && now < *its.next) {
      ++its.kept_back;
      return std::nullopt;
    }
    its.next = now + period_;
    return std::exchange(its.kept_back, 0);
  }
  /// The next line about `member` is news.
  void forget(node_id member) {
    std::erase_if(kinds_,
                  [&](const auto& x) { return x.first.first == member; });
  }

private:
  struct kind {
    std::optional<time_point> next;
    std::uint64_t kept_back = 0;
  };
  std::chrono::milliseconds period_;
  std::map<std::pair<node_id, cause>, kind> kinds_;
};

} // namespace troupe::cluster::links
