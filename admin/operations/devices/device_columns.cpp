#include "admin/operations/devices/device_columns.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::admin {

namespace {
namespace column_checks {

enum class column_type : std::uint8_t {
  text,
  status,
  truth,
  time,
  expiry,
  days,
  issuer,
  serial,
  object
};

struct column {
  std::string_view name;
  column_type type;
};
constexpr auto columns =
  std::to_array<column>({{"name", column_type::text},
                         {"kind", column_type::text},
                         {"group", column_type::text},
                         {"namespace", column_type::text},
                         {"enabled", column_type::truth},
                         {"gateway", column_type::text},
                         {"status", column_type::status},
                         {"missing", column_type::truth},
                         {"address", column_type::text},
                         {"connected_at", column_type::time},
                         {"disconnected_at", column_type::time},
                         {"disconnect_reason", column_type::text},
                         {"certificate_issuer", column_type::issuer},
                         {"certificate_serial", column_type::serial},
                         {"certificate_expires_at", column_type::expiry},
                         {"certificate_days_left", column_type::days},
                         {"attributes", column_type::object},
                         {"reported", column_type::object},
                         {"desired", column_type::object}});

base::error unknown_column(std::string_view name) {
  auto text = "where: there is no column " + devices::quoted_value(name)
              + "; put text in single quotes, or use";
  for (const auto& one : columns)
    text.append(one.name == columns.front().name ? " " : ", ")
      .append(one.name)
      .append(one.type == column_type::object ? ".X" : "");
  return ops::invalid(std::move(text));
}

bool looks_like_seconds(rules::sql::value constant) {
  constexpr double year_1973_ms = 1e11;
  double number = 0;
  if (constant.is_number())
    number = constant.as_floating();
  else if (constant.is_text())
    number =
      static_cast<double>(config::read_integer(constant.as_text()).value_or(0));
  return number > 0 && number < year_1973_ms;
}

/// Recognizes what `openssl x509 -issuer` prints instead of RFC 2253.
bool is_misspelled_issuer(std::string_view text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\')
      ++i;
    else if (text.substr(i).starts_with(", "))
      return true;
  }
  const auto attribute = text.substr(0, text.find('='));
  return attribute == "issuer"
         || attribute.find_first_of(" /") != std::string_view::npos;
}

/// @returns what the column's values are; empty if the constant may be one.
std::string_view expected_instead(column_type type, bool tests_equality,
                                  rules::sql::value constant) {
  const auto text = constant.is_text() ? constant.as_text() : "";
  if (type == column_type::status && tests_equality && text != "never"
      && text != "online" && text != "offline")
    return "is 'never', 'online' or 'offline'; for missing devices, write "
           "missing = true";
  if (type == column_type::truth && !constant.is_boolean() && text != "true"
      && text != "false")
    return "is true or false";
  if (type == column_type::issuer && tests_equality
      && is_misspelled_issuer(text))
    return "is a name such as 'CN=Device CA,O=Bank', without spaces around = "
           "and commas; copy it from troupe ctl device show";
  if (type == column_type::expiry && looks_like_seconds(constant))
    return "is in milliseconds since 1970, not in seconds; multiply the number "
           "by 1000, or use certificate_days_left";
  if ((type == column_type::time || type == column_type::expiry)
      && !constant.is_number() && !config::read_integer(text))
    return "is a number of milliseconds since 1970, such as "
           "rfc3339_to_unix_ts('2026-07-01T12:00:00Z', 'millisecond')";
  if (type == column_type::days && !constant.is_number()
      && !config::read_integer(text))
    return "is a number of days, such as 30";
  if (type == column_type::serial && tests_equality
      && (text.empty() || text.size() % 2 != 0
          || text.find_first_not_of("0123456789ABCDEF")
               != std::string_view::npos))
    return "is text with pairs of hexadecimal capitals and without colons, "
           "such as '0A3F'";
  return {};
}

base::result<void> check_group_path(actors::shared_state& node,
                                    std::string_view path,
                                    std::string_view tenant) {
  const auto group = ops::require_group(node, path, tenant);
  if (!group)
    return group.error();
  if (const auto whole = node.devices->catalog.path_of(group->id);
      whole != path)
    return ops::invalid("the column group is a path, so write "
                        + devices::quoted_value(whole) + " instead of "
                        + devices::quoted_value(path));
  return {};
}

base::result<void> check_kind(actors::shared_state& node,
                              std::string_view name) {
  if (const auto kind = ops::require_kind(node, name); !kind)
    return kind.error();
  return {};
}

/// A tenant gets the same error whether or not another tenant has the name.
base::result<void> check_owner(actors::shared_state& node,
                               const std::string& name,
                               std::string_view tenant) {
  if (manages(std::string{tenant}, name) && tenant_exists(node.records, name))
    return {};
  return ops::invalid(ops::no_such_tenant(name).message);
}

base::result<void> check_named(actors::shared_state& node,
                               std::string_view column_name,
                               std::string_view name, std::string_view tenant) {
  if (column_name == "kind")
    return check_kind(node, name);
  if (column_name == "group")
    return check_group_path(node, name, tenant);
  if (column_name == "namespace")
    return check_owner(node, std::string{name}, tenant);
  return {};
}

/// @param needs_all  false: one existing name excuses the others of its column.
base::result<void> check_names(actors::shared_state& node,
                               const rules::sql::statement& condition,
                               std::string_view tenant, bool needs_all) {
  // Each unknown name costs a request to the leader of the metadata.
  const std::size_t failures_max = needs_all ? 0 : 100;
  std::set<std::string_view> excused;
  std::vector<std::pair<std::string_view, base::error>> failures;
  for (const auto& use : condition.column_uses()) {
    if (!use.tests_equality)
      continue;
    for (const auto constant : use.constants) {
      // Empty text stands for no group, or for the head office.
      if (!constant.is_text() || constant.as_text().empty())
        continue;
      const auto found =
        check_named(node, use.name, constant.as_text(), tenant);
      if (found) {
        excused.insert(use.name);
        continue;
      }
      base::error failure{found.error().kind,
                          "where: " + found.error().message};
      if (failure.kind != base::error_kind::invalid
          || failures.size() == failures_max)
        return failure;
      failures.emplace_back(use.name, std::move(failure));
    }
  }
  for (const auto& [name, failure] : failures)
    if (!excused.contains(name))
      return failure;
  return {};
}

} // namespace column_checks
} // namespace

base::result<void>
check_device_columns(const rules::sql::statement& condition) {
  using column_checks::columns;
  for (const auto& use : condition.column_uses()) {
    const auto known =
      std::find_if(columns.begin(), columns.end(),
                   [&use](const auto& one) { return one.name == use.name; });
    if (known == columns.end())
      return column_checks::unknown_column(use.name);
    const auto subject = "where: the column " + std::string{use.name};
    if (use.has_path && known->type != column_checks::column_type::object)
      return ops::invalid(subject
                          + " has no members; only attributes, reported and "
                            "desired have");
    for (const auto constant : use.constants)
      if (const auto expected = column_checks::expected_instead(
            known->type, use.tests_equality, constant);
          !expected.empty())
        return ops::invalid(subject + ' ' + std::string{expected});
  }
  return {};
}

base::result<void> check_named_objects(actors::shared_state& node,
                                       const rules::sql::statement& condition,
                                       std::string_view tenant) {
  return column_checks::check_names(node, condition, tenant, true);
}

base::result<void>
check_searched_objects(actors::shared_state& node,
                       const rules::sql::statement& condition,
                       std::string_view tenant) {
  return column_checks::check_names(node, condition, tenant, false);
}

} // namespace troupe::admin
