#include "shard/state/wildcard_set.hpp"

#include "protocol/hash.hpp"

namespace troupe::shard {

namespace {

/// The levels of a topic or filter, as far as a shape can tell them apart.
struct leading_levels {
  explicit leading_levels(std::string_view whole) noexcept : text(whole) {
    for (std::size_t i = 0; i <= text.size() && count < ends.size(); ++i)
      if (i == text.size() || text[i] == '/')
        ends[count++] = static_cast<std::uint32_t>(i);
  }

  /// Returns the same hash for a filter and for the topics that it matches.
  std::uint64_t hash(filter_shape shape,
                     std::uint64_t first_level) const noexcept {
    const auto code = std::uint64_t{shape.pluses} << 16U
                      | std::uint64_t{shape.levels} << 1U
                      | (shape.multi_level ? 1U : 0U);
    auto made = first_level + code * 0x9E37'79B9'7F4A'7C15U;
    // Literal levels that follow each other are hashed in one piece.
    for (std::size_t i = 1; i < shape.levels; ++i) {
      if (shape.is_plus(i))
        continue;
      const auto begin = ends[i - 1] + 1;
      while (i + 1 < shape.levels && !shape.is_plus(i + 1))
        ++i;
      made = protocol::hash64({text.data() + begin, ends[i] - begin}, made);
    }
    return made;
  }

  std::string_view text;
  std::array<std::uint32_t, filter_shape::levels_max + 1> ends{};
  std::size_t count = 0;
};

} // namespace

std::uint64_t
wildcard_set::first_level_hash(std::string_view text) const noexcept {
  return protocol::hash64(text.substr(0, text.find('/')), seed_);
}

wildcard_set::shape_use& wildcard_set::use_of(filter_shape shape,
                                              std::uint64_t first_level) {
  const std::lock_guard guard{mutex_};
  auto& list = lists_[first_level % list_count];
  for (auto* use = list.load(); use != nullptr; use = use->next)
    if (use->shape == shape)
      return *use;
  auto& made = *uses_.emplace_back(std::make_unique<shape_use>());
  made.shape = shape;
  made.next = list.load();
  list.store(&made, std::memory_order_release);
  return made;
}

void wildcard_set::add(std::string_view filter) {
  const auto shape = shape_of(filter);
  if (!shape)
    return;
  const auto first_level = first_level_hash(filter);
  hashes_.add(leading_levels{filter}.hash(*shape, first_level));
  ++use_of(*shape, first_level).filters;
  ++size_;
}

void wildcard_set::remove(std::string_view filter) {
  const auto shape = shape_of(filter);
  if (!shape)
    return;
  const auto first_level = first_level_hash(filter);
  hashes_.remove(leading_levels{filter}.hash(*shape, first_level));
  --use_of(*shape, first_level).filters;
  --size_;
}

bool wildcard_set::may_have(std::string_view filter) const {
  const auto shape = shape_of(filter);
  return shape
         && hashes_.contains(
           leading_levels{filter}.hash(*shape, first_level_hash(filter)));
}

wildcard_set::shapes wildcard_set::match(std::string_view topic) const {
  shapes found;
  const auto first_level = first_level_hash(topic);
  const auto* use =
    lists_[first_level % list_count].load(std::memory_order_acquire);
  if (use == nullptr)
    return found;
  const leading_levels levels{topic};
  for (; use != nullptr; use = use->next)
    if (use->shape.fits(levels.count)
        && use->filters.load(std::memory_order_acquire) != 0
        && hashes_.contains(levels.hash(use->shape, first_level)))
      found.push_back(use->shape);
  return found;
}

} // namespace troupe::shard
