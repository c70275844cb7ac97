#pragma once
// Scopes: the subjects that a key is limited to, beside its role.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// The scope that a key needs for a route.
enum class route_scope : std::uint8_t {
  unset, ///< The route has the scope of its subject.
  none,  ///< Every key may use the route.
  connections,
  publish,
  data_integration,
  access_control,
  devices,
  monitoring,
  cluster_operations,
  system,
  audit,
};

struct api_scope {
  std::string_view name; ///< EMQX's
  std::string_view help;
  std::optional<route_scope> routes{}; ///< that it allows, if any
  /// It grants a right beyond the role, and a key has it only if it lists it.
  bool is_explicit = false;
};

/// Stands for all subjects, so that a list can add an explicit scope to them.
inline constexpr std::string_view default_scope = "default";
inline constexpr std::string_view payloads_scope = "payloads";
inline constexpr std::string_view consume_scope = "consume";
inline constexpr std::string_view response_topic_scope = "any_response_topic";

std::span<const api_scope> api_scopes();

/// Of a key; nullopt: all subjects, and no explicit scope.
using key_scopes = std::optional<std::vector<std::string>>;

/// @returns the name of the scope; empty for `none` and `unset`.
std::string_view scope_name(route_scope scope);
bool allows(const key_scopes& key, route_scope needed);
/// Whether the key lists this scope by name.
bool lists_scope(const key_scopes& key, std::string_view name);

/// Reads names with commas between them, or `unset` for all.
/// @returns what is wrong, or nothing.
std::string read_scopes(std::string_view text, key_scopes& into);
/// The reverse.
std::string print_scopes(const key_scopes& x);

} // namespace troupe::admin
