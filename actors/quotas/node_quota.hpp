#pragma once
// A limit that holds for all shards of the node together.

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace troupe::actors {

/// Messages of one kind that the shards keep. Thread-safe.
class node_quota {
public:
  /// Takes room for `wanted` more messages, or for what is left of it.
  /// @param limit  of all shards together; what is kept already may exceed it.
  /// @returns for how many; to be given back with `add`.
  std::int64_t take(std::uint64_t wanted, std::uint64_t limit) noexcept {
    constexpr std::uint64_t most = std::uint64_t{1} << 62;
    const auto all = static_cast<std::int64_t>(std::min(limit, most));
    auto used = used_.load();
    while (true) {
      const auto taken =
        std::min(static_cast<std::int64_t>(std::min(wanted, most)),
                 std::max<std::int64_t>(0, all - used));
      if (taken == 0 || used_.compare_exchange_weak(used, used + taken))
        return taken;
    }
  }
  /// For how many more there is room now.
  std::uint64_t left(std::uint64_t limit) const noexcept {
    const auto used =
      static_cast<std::uint64_t>(std::max<std::int64_t>(0, used_.load()));
    return limit - std::min(limit, used);
  }
  void add(std::int64_t by) noexcept { used_.fetch_add(by); }

private:
  std::atomic<std::int64_t> used_{0};
};

} // namespace troupe::actors
