#include "shard/state/fingerprint_counts.hpp"

namespace troupe::shard {

namespace {

constexpr unsigned count_bits = 16;
constexpr std::uint64_t count_mask = (std::uint64_t{1} << count_bits) - 1;
/// A table doubles at this mean. One bucket in twenty has overflowed by then.
constexpr std::size_t entries_per_bucket = 4;

} // namespace

std::size_t fingerprint_counts::segment_of(std::uint64_t hash) noexcept {
  return (hash >> count_bits) % segment_count;
}

fingerprint_counts::bucket&
fingerprint_counts::bucket_of(table& in, std::uint64_t hash) noexcept {
  const auto rest = (hash >> count_bits) / segment_count;
  return in.buckets[rest & (in.buckets.size() - 1)];
}

fingerprint_counts::slot*
fingerprint_counts::find(table* in, std::uint64_t hash) noexcept {
  if (in == nullptr)
    return nullptr;
  for (auto* at = &bucket_of(*in, hash); at != nullptr;
       at = at->overflow.load(std::memory_order_acquire))
    for (auto& place : at->slots)
      if (const auto entry = place.load(std::memory_order_acquire);
          (entry ^ hash) <= count_mask && entry != 0)
        return &place;
  return nullptr;
}

bool fingerprint_counts::contains(std::uint64_t hash) const noexcept {
  return find(segments_[segment_of(hash)].load(std::memory_order_acquire), hash)
         != nullptr;
}

void fingerprint_counts::insert(table& into, std::uint64_t entry) {
  ++into.entries;
  for (auto* at = &bucket_of(into, entry);; at = at->overflow.load()) {
    for (auto& place : at->slots)
      if (place.load(std::memory_order_relaxed) == 0) {
        place.store(entry, std::memory_order_release);
        return;
      }
    if (at->overflow.load() == nullptr) {
      at->overflow.store(
        into.overflows.emplace_back(std::make_unique<bucket>()).get());
      bytes_ += sizeof(bucket);
    }
  }
}

fingerprint_counts::table& fingerprint_counts::grown(const table* old) {
  const std::size_t size = old == nullptr ? 1 : 2 * old->buckets.size();
  auto& made = *tables_.emplace_back(std::make_unique<table>(size));
  bytes_ += size * sizeof(bucket);
  if (old == nullptr)
    return made;
  for (const auto& first : old->buckets)
    for (const auto* at = &first; at != nullptr; at = at->overflow.load())
      for (const auto& place : at->slots)
        if (const auto entry = place.load(); entry != 0)
          insert(made, entry);
  return made;
}

void fingerprint_counts::add(std::uint64_t hash) {
  const std::lock_guard guard{mutex_};
  auto& segment = segments_[segment_of(hash)];
  auto* current = segment.load();
  if (auto* place = find(current, hash)) {
    if ((place->load() & count_mask) != count_mask)
      ++*place;
    return;
  }
  if (current == nullptr
      || current->entries >= entries_per_bucket * current->buckets.size()) {
    current = &grown(current);
    segment.store(current, std::memory_order_release);
  }
  insert(*current, (hash & ~count_mask) | 1U);
}

void fingerprint_counts::remove(std::uint64_t hash) {
  const std::lock_guard guard{mutex_};
  auto* current = segments_[segment_of(hash)].load();
  auto* place = find(current, hash);
  if (place == nullptr)
    return;
  if (const auto count = place->load() & count_mask; count == 1) {
    place->store(0);
    --current->entries;
  } else if (count != count_mask) {
    --*place;
  }
}

} // namespace troupe::shard
