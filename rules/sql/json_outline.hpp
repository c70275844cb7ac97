// Where the values of a small JSON text lie.
#pragma once

#include "rules/sql/path.hpp"

#include <array>

namespace troupe::rules::sql {

/// A rule mostly wants a field or two of a short payload. simdjson either
/// converts every number and string, which takes two thirds of such a rule's
/// time, or does not check what it skips. This checks all and converts nothing.
///
/// It takes only plain JSON: no exponents, long numbers, `\u`, escapes in keys
/// or deep nesting. Whether anything else is JSON is left to simdjson.
class json_outline {
public:
  /// Costs only a comparison if `text` is the same as last time.
  /// @returns whether it is plain JSON, and small enough.
  bool read(std::string_view text) noexcept;

  /// Follows `path` to its end or to a string, and leaves the rest of it.
  /// Requires that `read` succeeded.
  /// @returns the JSON there, valid until the next `read`; empty if missing.
  std::string_view find(path_view& path) const noexcept;

private:
  static constexpr std::size_t size_max = 2048;
  static constexpr int nesting_max = 16;

  /// One for each value, in the order of the text.
  struct entry {
    std::string_view key; ///< if its parent is an object
    const char* begin;
    const char* end;
    entry* next; ///< behind all of its descendants
  };

  /// Fills `self` and the entries behind it.
  /// @returns the end of the array or object at `at`, or nullptr.
  template <char Closing>
  static const char* scan_container(const char* at, entry* self,
                                    int depth) noexcept;
  static const char* scan_value(const char* at, entry* self,
                                int depth) noexcept;
  static const entry* child_of(const entry* parent, value step) noexcept;

  /// With a zero byte behind it, which ends every scan, and room to read words.
  std::array<char, size_max + 8> text_{};
  /// A value that has ended took two bytes with its comma, an open one took
  /// one.
  std::array<entry, size_max / 2 + nesting_max + 2> entries_{};
  std::size_t size_ = 0;
  bool is_plain_ = false;
};

} // namespace troupe::rules::sql
