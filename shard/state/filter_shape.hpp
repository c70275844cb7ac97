#pragma once
// Where a topic filter has its wildcards.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::shard {

/// The filters `cmd/7/+/#` and `log/a/+/#` have the same shape. Of all filters
/// with one shape, at most one matches a topic, and the topic tells its text.
/// A shard can therefore look such a filter up like an exact one.
struct filter_shape {
  // These limits bound the number of shapes that a topic is tried with.
  static constexpr std::size_t levels_max = 12; ///< without the `#`
  static constexpr int pluses_max = 3;

  std::uint8_t levels = 0;  ///< without the `#`
  bool multi_level = false; ///< the filter ends with `#`
  std::uint16_t pluses = 0; ///< bit i: level i is `+`

  bool is_plus(std::size_t level) const noexcept {
    return ((pluses >> level) & 1) != 0;
  }
  /// Whether a filter of this shape can match a topic with so many levels.
  bool fits(std::size_t topic_levels) const noexcept {
    return multi_level ? topic_levels >= levels : topic_levels == levels;
  }
  /// Appends the filter of this shape that matches `topic`, which it `fits`.
  void append_filter(std::string_view topic, std::string& to) const;

  friend bool operator==(const filter_shape&, const filter_shape&) = default;
};

/// Nullopt: the filter has no wildcard, begins with one, or exceeds the limits.
std::optional<filter_shape> shape_of(std::string_view filter) noexcept;

} // namespace troupe::shard
