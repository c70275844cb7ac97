#include "protocol/block_cache.hpp"

#include <array>
#include <atomic>
#include <new>

namespace troupe::protocol {

namespace {

constexpr std::array<std::size_t, 8> sizes{128, 192, 320,   400,
                                           512, 640, 1'280, 4'608};
constexpr std::size_t bytes_per_list = 160 * 1'024;

struct free_block {
  free_block* next;
};

struct free_lists {
  std::array<free_block*, sizes.size()> first{};
  std::array<std::size_t, sizes.size()> bytes{};

  free_lists() = default;
  free_lists(const free_lists&) = delete;
  free_lists& operator=(const free_lists&) = delete;
  ~free_lists() {
    for (auto*& list : first)
      while (list != nullptr) {
        auto* following = list->next;
        ::operator delete(list);
        list = following;
      }
    bytes.fill(bytes_per_list); // nothing is kept any more
  }
};

thread_local free_lists cache;

/// Full lists on their way from threads that mostly free to threads that mostly
/// make, such as from reactors to the one of HTTP. Block by block through the
/// allocator the two would wait for each other's lock.
std::array<std::array<std::atomic<free_block*>, 4>, sizes.size()> spare_lists{};

bool give_list_away(std::uint8_t size_class) noexcept {
  auto*& list = cache.first[size_class];
  if (list == nullptr) // the thread is ending
    return false;
  for (auto& place : spare_lists[size_class]) {
    auto* there = place.load(std::memory_order_relaxed);
    if (there == nullptr && place.compare_exchange_strong(there, list)) {
      list = nullptr;
      cache.bytes[size_class] = 0;
      return true;
    }
  }
  return false;
}

bool take_spare_list(std::uint8_t size_class) noexcept {
  if (cache.bytes[size_class] != 0) // the thread is ending
    return false;
  for (auto& place : spare_lists[size_class]) {
    auto* there = place.load(std::memory_order_relaxed);
    if (there != nullptr && place.compare_exchange_strong(there, nullptr)) {
      cache.first[size_class] = there;
      cache.bytes[size_class] =
        bytes_per_list - bytes_per_list % sizes[size_class];
      return true;
    }
  }
  return false;
}

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool caching = false; // a block used again would hide its misuse
#else
constexpr bool caching = true;
#endif

} // namespace

void* block_cache::acquire(std::size_t size, std::uint8_t& size_class) {
  std::uint8_t i = 0;
  while (i < sizes.size() && sizes[i] < size)
    ++i;
  if (!caching || i == sizes.size()) {
    size_class = not_cached;
    return ::operator new(size);
  }
  size_class = i;
  auto*& list = cache.first[i];
  if (list == nullptr && !take_spare_list(i))
    return ::operator new(sizes[i]);
  cache.bytes[i] -= sizes[i];
  auto* block = list;
  list = block->next;
  __builtin_prefetch(list, 1); // another processor may have it
  return block;
}

void block_cache::release(void* block, std::uint8_t size_class) noexcept {
  if (size_class == not_cached
      || (cache.bytes[size_class] + sizes[size_class] > bytes_per_list
          && !give_list_away(size_class))) {
    ::operator delete(block);
    return;
  }
  cache.bytes[size_class] += sizes[size_class];
  cache.first[size_class] = new (block) free_block{cache.first[size_class]};
}

} // namespace troupe::protocol
