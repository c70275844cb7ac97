#pragma once
// Named texts that describe a client, such as its branch or device model.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::auth {

/// The attributes of one client, sorted by name.
class client_attributes {
public:
  using entry = std::pair<std::string, std::string>; ///< name and value

  static constexpr std::size_t count_max = 64;
  static constexpr std::size_t name_bytes_max = 64;
  static constexpr std::size_t value_bytes_max = 1'024;
  /// The start of an attribute's placeholder: `${client_attrs.branch}`.
  static constexpr std::string_view placeholder_prefix = "client_attrs.";

  /// Whether `name` has 1 to 64 ASCII letters, digits, `_` and `-`.
  static bool is_name(std::string_view name) noexcept;

  /// Adds or replaces an attribute.
  /// @returns false, and changes nothing, if the name is invalid, the value is
  ///          too long or not UTF-8, or there are too many attributes.
  bool set(std::string_view name, std::string_view value);
  /// Sets all attributes of `other`.
  /// @returns false if there are too many attributes.
  bool merge(const client_attributes& other);
  /// @returns the value, or empty text if there is no such attribute.
  std::string_view value_of(std::string_view name) const noexcept;

  bool empty() const noexcept { return entries_.empty(); }
  const std::vector<entry>& entries() const noexcept { return entries_; }

private:
  std::vector<entry> entries_;
};

} // namespace troupe::auth
