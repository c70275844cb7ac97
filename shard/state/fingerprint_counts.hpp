#pragma once
// A multiset of hashes that threads read without a lock.

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

namespace troupe::shard {

/// Counts how often each hash was added, by its upper 48 bits. Unlike a Bloom
/// filter, it forgets what is removed, and among a million hashes it is wrong
/// about one other hash in 280 million. A distinct hash takes 35 to 70 bytes.
/// Thread-safe; `contains` takes no lock and mostly reads one cache line.
class fingerprint_counts {
public:
  void add(std::uint64_t hash);
  /// Undoes one `add`. A hash that was counted 65,535 times stays for good.
  void remove(std::uint64_t hash);
  bool contains(std::uint64_t hash) const noexcept;
  std::size_t memory() const noexcept { ///< bytes
    return bytes_.load(std::memory_order_relaxed);
  }

private:
  /// The upper 48 bits of a hash and a count of 16 bits; 0: free.
  using slot = std::atomic<std::uint64_t>;
  struct alignas(64) bucket {
    std::array<slot, 7> slots{};
    std::atomic<bucket*> overflow{nullptr};
  };
  /// An entry never moves within a table, so a reader cannot miss it.
  struct table {
    explicit table(std::size_t size) : buckets(size) {}
    std::vector<bucket> buckets; ///< a power of two
    std::vector<std::unique_ptr<bucket>> overflows;
    std::size_t entries = 0;
  };
  /// Each segment grows by itself, which keeps the pause of a writer short.
  static constexpr std::size_t segment_count = 64;

  static std::size_t segment_of(std::uint64_t hash) noexcept;
  static bucket& bucket_of(table& in, std::uint64_t hash) noexcept;
  static slot* find(table* in, std::uint64_t hash) noexcept;
  void insert(table& into, std::uint64_t entry);
  /// Returns a larger copy of `old`, which may be null.
  table& grown(const table* old);

  std::array<std::atomic<table*>, segment_count> segments_{};
  std::atomic<std::size_t> bytes_{0};
  std::mutex mutex_; ///< for threads that write
  /// Replaced tables stay too, because a reader may still be in one. Together
  /// they are smaller than their successors.
  std::vector<std::unique_ptr<table>> tables_;
};

} // namespace troupe::shard
