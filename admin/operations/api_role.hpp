#pragma once
// The roles of API keys and dashboard users.

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::admin {

enum class api_role : std::uint8_t {
  viewer,
  publisher,
  administrator,
  consumer
};

/// All role names, for error messages.
inline constexpr std::string_view api_role_names =
  "administrator, viewer, publisher or consumer";

constexpr std::string_view to_string(api_role role) noexcept {
  switch (role) {
  case api_role::viewer:
    return "viewer";
  case api_role::publisher:
    return "publisher";
  case api_role::consumer:
    return "consumer";
  case api_role::administrator:
    break;
  }
  return "administrator";
}

constexpr std::optional<api_role>
api_role_from(std::string_view name) noexcept {
  for (const auto role : {api_role::viewer, api_role::publisher,
                          api_role::consumer, api_role::administrator})
    if (to_string(role) == name)
      return role;
  return std::nullopt;
}

} // namespace troupe::admin
