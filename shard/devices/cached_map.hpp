#pragma once
// A sorted map that remembers where its recently used keys are.

#include "protocol/hash.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::shard {

/// Scans need device rows in order, but a command looks each of its rows up
/// about five times. Only the first lookup descends the tree.
template <class Key, class Entry>
class cached_map : private std::map<Key, Entry, std::less<>> {
  using tree = std::map<Key, Entry, std::less<>>;

public:
  using tree::begin, tree::end, tree::empty, tree::size;
  using tree::lower_bound, tree::upper_bound;
  using typename tree::const_iterator;
  using typename tree::iterator;
  using typename tree::value_type;

  cached_map() = default;
  cached_map(cached_map&&) noexcept = default;
  cached_map& operator=(cached_map&&) noexcept = default;

  const_iterator find(std::string_view key) const {
    const auto* known = recall(key, hash_of(key));
    return known != nullptr ? known->at : tree::find(key);
  }
  iterator find(std::string_view key) {
    const auto hash = hash_of(key);
    if (const auto* known = recall(key, hash))
      return known->at;
    const auto at = tree::find(key);
    if (at != end())
      remember(at, hash);
    return at;
  }
  std::pair<iterator, bool> try_emplace(const Key& key) {
    const auto hash = hash_of(key);
    if (const auto* known = recall(key, hash))
      return {known->at, false};
    const auto made = tree::try_emplace(key);
    remember(made.first, hash);
    return made;
  }
  void erase(iterator at) {
    if (const auto hash = hash_of(at->first); recall(at->first, hash))
      slots_[place_of(hash)] = {};
    tree::erase(at);
    if (size() < cached_size_min / 2)
      slots_ = std::vector<slot>{};
  }

private:
  /// A smaller map is quick by itself, and needs no memory for slots.
  static constexpr std::size_t cached_size_min = 256;
  static constexpr std::size_t slot_count = 16'384;

  struct slot {
    std::uint64_t hash = 0; ///< 0: the slot is empty
    iterator at{};
  };

  static std::uint64_t hash_of(std::string_view key) noexcept {
    return protocol::hash64(key) | 1U;
  }
  static std::size_t place_of(std::uint64_t hash) noexcept {
    return (hash >> 32U) % slot_count;
  }
  const slot* recall(std::string_view key, std::uint64_t hash) const {
    if (slots_.empty())
      return nullptr;
    const auto& found = slots_[place_of(hash)];
    return found.hash == hash && found.at->first == key ? &found : nullptr;
  }
  void remember(iterator at, std::uint64_t hash) {
    if (slots_.empty() && size() < cached_size_min)
      return;
    slots_.resize(slot_count);
    slots_[place_of(hash)] = {hash, at};
  }

  std::vector<slot> slots_; ///< empty, or `slot_count`
};

} // namespace troupe::shard
