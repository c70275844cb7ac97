#pragma once
// Which durable wildcard filters a node has on its disk.

#include "shard/state/filter_shape.hpp"
#include "shard/state/fingerprint_counts.hpp"

#include <boost/container/small_vector.hpp>

#include <string_view>

namespace troupe::shard {

/// Keeps a hash of each filter that has a `filter_shape`, and the shapes in
/// use. It never misses a filter that was added more often than removed, and
/// almost never names another one. Thread-safe; queries take no lock.
class wildcard_set {
public:
  using shapes = boost::container::small_vector<filter_shape, 4>;

  /// @param seed  of the hashes, because clients choose the filters.
  explicit wildcard_set(std::uint64_t seed = 0) : seed_(seed) {}

  // These three ignore a filter without a shape.
  void add(std::string_view filter);
  /// Undoes one `add`.
  void remove(std::string_view filter);
  bool may_have(std::string_view filter) const;

  /// Returns the shapes of the filters that may match `topic`, in any order.
  shapes match(std::string_view topic) const;
  bool may_match(std::string_view topic) const {
    return !empty() && !match(topic).empty();
  }
  bool empty() const noexcept {
    return size_.load(std::memory_order_acquire) == 0;
  }
  std::size_t memory() const noexcept { return hashes_.memory(); } ///< bytes

private:
  /// An element of a list that only grows, at its front.
  struct shape_use {
    filter_shape shape;
    std::atomic<std::size_t> filters{0};
    shape_use* next = nullptr;
  };
  static constexpr std::size_t list_count = 256;

  std::uint64_t first_level_hash(std::string_view text) const noexcept;
  shape_use& use_of(filter_shape shape, std::uint64_t first_level);

  std::uint64_t seed_;
  std::atomic<std::size_t> size_{0};
  /// The shapes by the hash of their filters' first level. Most topics without
  /// a filter end at an empty list.
  std::array<std::atomic<shape_use*>, list_count> lists_{};
  fingerprint_counts hashes_;
  std::mutex mutex_; ///< for threads that add a shape
  std::vector<std::unique_ptr<shape_use>> uses_;
};

} // namespace troupe::shard
