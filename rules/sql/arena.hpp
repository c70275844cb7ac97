// The memory that values live in.
#pragma once

#include <cstddef>
#include <memory>
#include <stdexcept>
#include <string_view>
#include <vector>

namespace troupe::rules::sql {

/// More was asked of an arena than its limit allows.
class arena_full : public std::length_error {
public:
  explicit arena_full(std::size_t limit);
};

/// Hands out memory that is given back all at once. Not thread-safe.
class arena {
public:
  static constexpr std::size_t default_limit = std::size_t{64} << 20;

  /// @param limit  bytes between two calls of `reset`; taken only when needed.
  explicit arena(std::size_t limit = default_limit) noexcept : limit_{limit} {}
  arena(const arena&) = delete;
  arena& operator=(const arena&) = delete;

  /// Room for `count` objects, not initialized.
  /// @throws arena_full
  template <class T>
  T* allocate(std::size_t count) {
    static_assert(alignof(T) <= alignment);
    if (count > limit_ / sizeof(T))
      throw arena_full{limit_};
    const auto size = (count * sizeof(T) + alignment - 1) & ~(alignment - 1);
    if (size > left_in_block_)
      add_block(size);
    void* start = next_;
    next_ += size;
    left_in_block_ -= size;
    return static_cast<T*>(start);
  }

  /// @throws arena_full
  std::string_view copy(std::string_view bytes);

  /// Ends the life of all that was allocated. Keeps one small block.
  void reset() noexcept;

  std::size_t limit() const noexcept { return limit_; }
  std::size_t used() const noexcept { return reserved_ - left_in_block_; }

private:
  static constexpr std::size_t alignment = 8;

  struct block {
    std::unique_ptr<char[]> bytes;
    std::size_t size;
  };

  void add_block(std::size_t size_min);

  char* next_ = nullptr;
  std::size_t left_in_block_ = 0;
  std::size_t reserved_ = 0; ///< the sizes of all blocks
  std::size_t limit_;
  std::vector<block> blocks_;
};

} // namespace troupe::rules::sql
