#include "admin/operations/devices/device_lists.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/node.hpp"
#include "admin/operations/devices/device_search.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/devices/fleet_reports.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/secrets.hpp"
#include "devices/device_table.hpp"
#include "server/text/json_fields.hpp"

#include <set>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

constexpr std::size_t export_step_devices = 4'096;
constexpr auto export_attributes_max =
  devices::device_table::attribute_columns_max;

base::error invalid_device_cursor() {
  return invalid("the cursor is not valid; pass meta.cursor of the previous "
                 "page, or no cursor for the first page");
}

/// The state of an export between its steps.
struct export_position {
  std::set<std::string> attributes{};
  bool has_header = false; ///< The attributes are complete.
  /// An import would take an empty namespace for a forgotten one. Otherwise the
  /// cell stays empty, so that the file can also be imported into a tenant.
  bool names_office = false;
  std::string after{};

  static std::optional<export_position> parse(std::string_view cursor) {
    export_position position;
    if (cursor.empty())
      return position;
    boost::system::error_code error;
    const auto parsed = json::parse(cursor, error);
    const auto* fields = parsed.if_object();
    const auto* names =
      fields != nullptr ? fields->if_contains("attributes") : nullptr;
    std::vector<std::string> keys;
    if (names == nullptr || !field_codec::decode(*names, keys))
      return std::nullopt;
    auto key = base::from_hex(server::text_in(*fields, "after"));
    if (!key)
      return std::nullopt;
    position.attributes.insert(keys.begin(), keys.end());
    position.has_header = fields->contains("has_header");
    position.names_office = fields->contains("names_office");
    position.after = std::move(*key);
    return position;
  }

  std::string cursor() const {
    json::object fields;
    fields["attributes"] = field_codec::encode(attributes);
    fields["after"] = base::to_hex(after);
    if (has_header)
      fields["has_header"] = true;
    if (names_office)
      fields["names_office"] = true;
    return json::serialize(fields);
  }
};

} // namespace

operation_result list_devices::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto search = device_search::open(node, *this);
  if (!search)
    return search.error();
  auto after = base::from_hex(cursor);
  if (!after)
    return invalid_device_cursor();
  const auto page = search->next(std::move(*after), limit);
  if (!page)
    return page.error();
  json::array rows;
  rows.reserve(page->rows.size());
  for (const auto& one : page->rows)
    rows.emplace_back(device_view(node.devices->catalog, one));
  json::object meta;
  meta["limit"] = limit;
  meta["hasnext"] = !page->next.empty();
  if (!page->next.empty())
    meta["cursor"] = base::to_hex(page->next);
  json::object reply;
  reply["data"] = std::move(rows);
  reply["meta"] = std::move(meta);
  return json::value(std::move(reply));
}

operation_result export_devices::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto search = device_search::open(node, *this);
  if (!search)
    return search.error();
  auto position = export_position::parse(cursor);
  if (!position)
    return invalid_device_cursor();
  const auto page = search->next(position->after, export_step_devices);
  if (!page)
    return page.error();
  auto& attributes = position->attributes;
  if (!position->has_header)
    for (const auto& one : page->rows) {
      for (const auto& attribute : one.settings.attributes)
        attributes.insert(attribute.first);
      if (!one.settings.tenant.empty()
          || (node.devices->explicit_head_office.load()
              && node.tenants.has_tenants()))
        position->names_office = true;
    }
  if (attributes.size() > export_attributes_max)
    return base::error{base::error_kind::exhausted,
                       "the devices have more than "
                         + std::to_string(export_attributes_max)
                         + " different attributes, which is the limit of an "
                           "export; export one kind or group at a time"};
  const std::vector<std::string> columns(attributes.begin(), attributes.end());
  const bool is_last_page = page->next.empty();
  const bool is_complete = position->has_header && is_last_page;
  std::string csv;
  if (position->has_header) {
    for (const auto& one : page->rows)
      devices::append_table_row(
        csv, one, node.devices->catalog.path_of(one.settings.group), columns,
        position->names_office);
  } else if (is_last_page) {
    csv = devices::table_header(columns);
    position->has_header = true;
  }
  position->after = page->next;
  json::object reply;
  reply["csv"] = csv;
  if (!is_complete)
    reply["cursor"] = position->cursor();
  return json::value(std::move(reply));
}

operation_list device_list_operations() {
  return entries_of<list_devices, count_devices, export_devices, show_fleet,
                    search_fleet>;
}

} // namespace troupe::admin::ops
