#include "admin/ctl/ctl_registry.hpp"

#include "admin/ctl/ctl_lists.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <initializer_list>

namespace troupe::admin::ctl_registry {

using server::text_in;

namespace {

/// `troupe ctl` does not send empty arguments, so `none` stands for them.
void clear_if_none(std::initializer_list<std::optional<std::string>*> fields) {
  for (auto* field : fields)
    if (*field == "none")
      *field = std::string{};
}

bool has_content(const boost::json::value& value) {
  if (const auto* members = value.if_object())
    return !members->empty();
  if (const auto* items = value.if_array())
    return !items->empty();
  return !value.is_null() && !(value.is_string() && value.get_string().empty());
}

} // namespace

base::result<ops::save_device_kind>
read_new_kind(const boost::json::object& with) {
  auto save = read_kind_change(with);
  if (save)
    save->is_new = true;
  return save;
}

base::result<ops::save_device_kind>
read_kind_change(const boost::json::object& with) {
  auto save = read_fields<ops::save_device_kind>(with);
  if (save)
    clear_if_none({&save->description, &save->acl, &save->reported_schema,
                   &save->desired_schema, &save->missing_after,
                   &save->enroll_group, &save->enroll_unit});
  return save;
}

base::result<ops::change_device_group>
read_group_change(const boost::json::object& with) {
  auto change = read_fields<ops::change_device_group>(with);
  if (change)
    clear_if_none({&change->parent});
  return change;
}

base::result<ops::change_device>
read_device_change(const boost::json::object& with) {
  auto change = read_fields<ops::change_device>(with);
  if (change)
    clear_if_none({&change->group, &change->gateway});
  return change;
}

base::result<ops::change_device>
read_enabling(const boost::json::object& with) {
  return ops::change_device{.name = text_in(with, "name"), .enabled = true};
}

base::result<ops::change_device>
read_disabling(const boost::json::object& with) {
  return ops::change_device{.name = text_in(with, "name"), .enabled = false};
}

std::string print_fields(const boost::json::value& answer) {
  std::string lines;
  for (const auto& field : answer.as_object()) {
    const std::string key{field.key().data(), field.key().size()};
    if (has_content(field.value()))
      lines +=
        key + ": " + server::printable(text_in(answer.as_object(), key)) + '\n';
  }
  if (answer.as_object().contains("secret"))
    lines += "The secret is shown only this once.\n";
  return lines;
}

std::string print_kinds(const boost::json::value& answer) {
  server::table rows({"name", "ACL rules", "missing after", "description"});
  for (const auto& one : answer.as_array()) {
    const auto& row = one.as_object();
    rows.add({text_in(row, "name"),
              std::to_string(row.at("acl").as_array().size()),
              text_in(row, "missing_after"), text_in(row, "description")});
  }
  return rows.text();
}

std::string print_groups(const boost::json::value& answer) {
  server::table rows({"id", "path", "tenant"});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& row = one.as_object();
    rows.add(
      {text_in(row, "id"), text_in(row, "path"), text_in(row, "namespace")});
  }
  return print_list(rows, answer);
}

std::string print_deleted(const boost::json::value& answer) {
  return server::printable(text_in(answer.as_object(), "name"))
         + " is deleted\n";
}

} // namespace troupe::admin::ctl_registry
