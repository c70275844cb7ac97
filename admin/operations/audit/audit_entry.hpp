#pragma once
// One entry of the audit log, and where it belongs.

#include "shard/audit/audit_records.hpp"

#include <boost/json/value.hpp>

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// Old data has entries as records of the cluster metadata with this prefix,
/// which `audit_log` imports. The id follows it.
inline constexpr std::string_view audit_records = "api/audit/";

enum class audit_kind : std::uint8_t {
  change,        ///< by an administrator, over the API or with `troupe ctl`
  login,         ///< also a logout, and a viewer's change of their password
  login_failed,  ///< a wrong password, or a login that is locked
  unauthorized,  ///< a request that was refused before its caller was known
  forbidden,     ///< a known caller lacks a right
  consume,       ///< messages were fetched, acknowledged or read
  tenant_change, ///< by a tenant's administrator
  command,       ///< a question, or a message with a receipt or from a person
  publish,       ///< any other request to publish
  failed,        ///< a permitted renewal that the CA or the broker has failed
};
/// In the order of `audit_kind`.
inline constexpr std::array<std::string_view, 10> audit_kind_names{
  "change",  "login",         "login_failed", "unauthorized", "forbidden",
  "consume", "tenant_change", "command",      "publish",      "failed"};
/// The sorts of frequent changes, besides `command`.
inline constexpr std::string_view shadow_sort = "shadow";
inline constexpr std::string_view device_sort = "device";

constexpr bool records_changes(audit_kind kind) noexcept {
  return kind == audit_kind::change || kind == audit_kind::tenant_change;
}
constexpr bool records_messages(audit_kind kind) noexcept {
  return kind == audit_kind::command || kind == audit_kind::publish;
}

/// Whether the caller of an entry is a dashboard user.
constexpr bool is_person(std::string_view who) noexcept {
  return who.starts_with("user ");
}

std::string_view to_string(audit_kind kind) noexcept;
std::optional<audit_kind> audit_kind_from(std::string_view name) noexcept;

/// Turns into text what could be written but not read again: bytes that are not
/// UTF-8, infinite numbers and deeply nested values.
void make_audit_fields_parsable(boost::json::object& fields);

/// @returns null if the line is not JSON.
boost::json::value parse_audit_line(std::string_view line);

/// @param number    counts the entries of a process
/// @param instance  8 characters that identify the process
std::string audit_id(std::string_view at, std::uint64_t number,
                     std::string_view instance);

struct audit_entry {
  std::string id; ///< unique in the cluster; ids sort by time
  audit_kind kind = audit_kind::change;
  shard::audit_item item{};

  /// Adds `id`, `kind`, `count` and `node` to a line of an earlier release.
  /// @param own_node  the node whose file has the line
  /// @returns nullopt if the line is damaged.
  static std::optional<audit_entry> parse(std::string_view line,
                                          std::string_view own_node);
  /// Leaves out `before` and `after` if they are too large to be stored.
  /// @param fields  all its texts are UTF-8
  static std::optional<audit_entry> from_fields(boost::json::object&& fields);

  /// Names the node's file that gets the entry; see `audit_files`.
  std::string_view file() const noexcept;
};

} // namespace troupe::admin
