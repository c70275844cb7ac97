#pragma once
// The messages of one connection that wait in shards, and the fences that keep
// them behind those of the session's former owners.

#include "actors/observation/publish_times.hpp"
#include "shard/client_ref.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Not thread-safe.
class pending_publications {
public:
  using time_point = publish_times::time_point;
  struct in_shard {
    std::uint16_t shard = 0;
    bool is_of_all = false; ///< Some were sent before the shard's split.
    std::uint32_t count = 0;
    std::size_t bytes = 0;
    publish_times arrivals{}; ///< of those at QoS 1
  };
  struct fences {
    /// The shard needs a fence for each of these before the next command.
    std::span<const shard::client_ref> to_send{};
    /// Only the log keeps a message behind a fence that is not committed.
    bool needs_log = false;
  };

  bool empty() const noexcept { return shards_.empty(); }
  std::size_t bytes() const noexcept { return bytes_; }
  std::size_t at_qos1() const noexcept { return at_qos1_; }
  const std::vector<in_shard>& shards() const noexcept { return shards_; }
  bool waits_in(std::uint16_t shard) const noexcept {
    return std::any_of(shards_.begin(), shards_.end(), [&](const in_shard& x) {
      return x.shard == shard || x.is_of_all;
    });
  }
  void switch_shards() noexcept {
    for (auto& x : shards_)
      x.is_of_all = true;
  }

  /// @param arrival  is given for a message at QoS 1, and only then.
  void add(std::uint16_t shard, std::size_t bytes,
           std::optional<time_point> arrival) {
    auto at = find(shards_, shard);
    if (at == shards_.end())
      at = shards_.insert(at, {shard});
    ++at->count;
    at->bytes += bytes;
    bytes_ += bytes;
    if (arrival) {
      at->arrivals.push(*arrival);
      ++at_qos1_;
    }
  }
  /// The shard has answered a message. @returns its arrival, at QoS 1.
  std::optional<time_point> remove(std::uint16_t shard, bool is_qos1) {
    const auto at = find(shards_, shard);
    if (at == shards_.end())
      return std::nullopt;
    if (const auto fence = find(fenced_, shard); fence != fenced_.end())
      fence->is_committed = true;
    const auto arrival = is_qos1 ? at->arrivals.pop() : std::nullopt;
    at_qos1_ -= arrival ? 1U : 0U;
    // The messages differ in size, which is not worth remembering of each.
    const auto bytes = at->bytes / at->count;
    at->bytes -= bytes;
    bytes_ -= bytes;
    if (--at->count == 0)
      shards_.erase(at);
    assert(!shards_.empty() || bytes_ == 0);
    return arrival;
  }

  /// @param former  the connections whose publications may still come late.
  void set_former(std::vector<shard::client_ref> former) {
    former_ = std::move(former);
  }
  bool has_former() const noexcept { return !former_.empty(); }
  /// Call this before each message or survey for `shard`.
  fences fence(std::uint16_t shard) {
    if (former_.empty())
      return {};
    if (const auto at = find(fenced_, shard); at != fenced_.end())
      return {{}, !at->is_committed};
    fenced_.push_back({shard, false});
    return {former_, true};
  }

private:
  struct fenced_shard {
    std::uint16_t shard;
    bool is_committed;
  };
  template <class T>
  static typename std::vector<T>::iterator find(std::vector<T>& all,
                                                std::uint16_t shard) {
    return std::find_if(all.begin(), all.end(),
                        [&](const T& x) { return x.shard == shard; });
  }

  std::vector<in_shard> shards_;
  std::size_t bytes_ = 0;
  std::uint32_t at_qos1_ = 0;
  std::vector<shard::client_ref> former_;
  std::vector<fenced_shard> fenced_;
};

} // namespace troupe::actors
