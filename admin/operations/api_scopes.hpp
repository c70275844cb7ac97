#pragma once
// Scopes: the subjects that a key is limited to, beside its role.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

struct api_scope {
  std::string_view name; ///< EMQX's
  std::string_view help;
  std::string_view paths; ///< their first segments, between spaces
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

/// @param path  as a call declares it. One that no scope lists is of `system`.
/// @returns empty: every key may ask.
std::string_view scope_of(std::string_view path);
bool allows(const key_scopes& key, std::string_view path);
/// Whether the key lists this scope by name.
bool lists_scope(const key_scopes& key, std::string_view name);

/// Reads names with commas between them, or `unset` for all.
/// @returns what is wrong, or nothing.
std::string read_scopes(std::string_view text, key_scopes& into);
/// The reverse.
std::string print_scopes(const key_scopes& x);

} // namespace troupe::admin
