#pragma once
// The JSON values of a shadow. Unlike those of Boost.JSON, they keep the text
// of numbers, so that 0.1 stays 0.1, and they carry the time of their update.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

struct shadow_node {
  enum class kind : std::uint8_t {
    null,
    boolean,
    number,
    string,
    array,
    object,
  };

  kind type = kind::null;
  std::string key{};  ///< if it is a member of an object
  std::string text{}; ///< of a boolean, a number or a string
  /// The elements of an array, or the members of an object, sorted by key.
  std::vector<shadow_node> items{};
  std::int64_t updated_s = 0; ///< An object has no time of its own.

  bool is_null() const noexcept { return type == kind::null; }
  bool is_object() const noexcept { return type == kind::object; }
  /// Returns a member of an object, or null.
  const shadow_node* find(std::string_view name) const noexcept;
};

enum class parse_outcome : std::uint8_t { parsed, invalid, too_deep };

/// Of two members with one key, the later one counts. A number outside the
/// range of a double is invalid. `result` changes only on success.
parse_outcome parse_shadow_json(std::string_view text, shadow_node& result);

/// Appends the value as compact JSON.
void append_json(std::string& out, const shadow_node& node);
void append_json_string(std::string& out, std::string_view text);

/// Numbers are compared by value, and times are ignored.
bool have_equal_values(const shadow_node& a, const shadow_node& b);

} // namespace troupe::devices
