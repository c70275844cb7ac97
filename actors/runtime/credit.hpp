#pragma once
// Backpressure between the reactors and shards of a node.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::actors {

/// Counts the work that one reactor has sent and its receiver has not finished.
/// A reactor that exceeds the limit stops reading its sockets. Thread-safe.
class alignas(64) credit_account {
public:
  std::uint32_t used() const noexcept {
    return used_.load(std::memory_order_relaxed);
  }
  void use(std::uint32_t amount,
           std::memory_order order = std::memory_order_acq_rel) noexcept {
    used_.fetch_add(amount, order);
  }
  /// If it returns true, the next `give_back` asks for the sender to be woken.
  /// Each of the two writes one variable and then reads the other. Only
  /// sequential consistency makes at least one of them see the other's write.
  bool is_exhausted(std::size_t limit) noexcept {
    if (used_.load(std::memory_order_acquire) < limit)
      return false;
    wanted_.store(true);
    return used_.load() >= limit;
  }
  /// @returns whether the caller must wake the sending reactor.
  [[nodiscard]] bool give_back(std::uint32_t amount) noexcept {
    used_.fetch_sub(amount);
    return wanted_.load() && wanted_.exchange(false);
  }

private:
  std::atomic<std::uint32_t> used_{0};
  std::atomic<bool> wanted_{false};
};

/// The credit accounts of a node, by the index of the sending reactor.
class credit_table {
public:
  explicit credit_table(std::size_t reactors)
    : reactors_(reactors),
      to_reactors_(reactors * reactors),
      to_shards_(reactors) {}

  /// Counts the items of batches.
  credit_account& between(std::size_t from, std::size_t to) noexcept {
    return to_reactors_[from * reactors_ + to];
  }
  /// Counts the commands for all shards together.
  credit_account& to_shards(std::size_t from) noexcept {
    return to_shards_[from];
  }

private:
  std::size_t reactors_;
  std::vector<credit_account> to_reactors_;
  std::vector<credit_account> to_shards_;
};

} // namespace troupe::actors
