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
};
std::span<const api_scope> api_scopes();

/// Of a key; nullopt: all.
using key_scopes = std::optional<std::vector<std::string>>;

/// @param path  as a call declares it. One that no scope lists is of `system`.
/// @returns empty: every key may ask.
std::string_view scope_of(std::string_view path);
bool allows(const key_scopes& key, std::string_view path);

/// Reads names with commas between them, or `unset` for all.
/// @returns what is wrong, or nothing.
std::string read_scopes(std::string_view text, key_scopes& into);
/// The reverse.
std::string print_scopes(const key_scopes& x);

} // namespace troupe::admin
