#include "admin/operations/devices/device_view.hpp"

#include "admin/operations/operation.hpp"
#include "base/secrets.hpp"
#include "base/time_text.hpp"
#include "config/text.hpp"
#include "devices/events.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace registry_views {

const char* type_name(devices::credential_type type) {
  if (type == devices::credential_type::secret)
    return "secret";
  return type == devices::credential_type::certificate ? "certificate"
                                                       : "signed";
}

json::value enrollment(const actors::device_catalog& catalog,
                       const devices::device_kind& kind,
                       std::string_view tenant) {
  if (!kind.enroll)
    return nullptr;
  const auto group = catalog.find_group(kind.enroll_group);
  if (!tenant.empty() && (!group || group->tenant != tenant))
    return nullptr;
  json::object view;
  view["group"] = text_or_null(catalog.path_of(kind.enroll_group));
  view["organizational_unit"] = text_or_null(kind.enroll_unit);
  return view;
}

} // namespace registry_views
} // namespace

json::value group_id_view(std::string_view id) {
  const auto number = base::to_number(id);
  return number ? json::value(std::int64_t{*number}) : json::value(nullptr);
}

json::object kind_view(const actors::device_catalog& catalog,
                       const devices::device_kind& kind,
                       std::string_view tenant) {
  boost::system::error_code error;
  const auto rules = json::parse(kind.acl, error);
  json::object schemas;
  schemas["reported"] = text_or_null(kind.reported_schema);
  schemas["desired"] = text_or_null(kind.desired_schema);
  json::object view;
  view["name"] = kind.name;
  view["description"] = kind.description;
  view["acl"] = rules.is_array() ? rules.get_array() : json::array();
  view["schemas"] = std::move(schemas);
  view["missing_after"] = nullptr;
  if (kind.missing_after_s != 0)
    view["missing_after"] = config::print(
      config::milliseconds{std::chrono::seconds{kind.missing_after_s}});
  view["signed_login"] = kind.signed_login;
  view["enroll"] = registry_views::enrollment(catalog, kind, tenant);
  view["secret_hash"] = std::string{name_of(kind.hash)};
  view["version"] = kind.version;
  return view;
}

json::object device_counts_view(const devices::device_counts& counts) {
  json::object view;
  view["total"] = counts.total;
  view["online"] = counts.online;
  view["offline"] = counts.offline;
  view["never"] = counts.total - counts.online - counts.offline;
  view["missing"] = counts.missing;
  view["disabled"] = counts.disabled;
  return view;
}

json::object group_view(const actors::device_catalog& catalog,
                        const devices::device_group& group) {
  json::object view;
  view["id"] = group_id_view(group.id);
  view["name"] = group.name;
  view["parent"] = group_id_view(group.parent);
  view["path"] = catalog.path_of(group.id);
  view["namespace"] = group.tenant;
  view["version"] = group.version;
  return view;
}

json::object certificate_view(const net::certificate_facts& facts) {
  json::object view;
  view["issuer"] = facts.issuer;
  view["serial"] = facts.serial;
  view["fingerprint"] = facts.fingerprint;
  view["expires_at"] = base::print_time(facts.expires_at_ms);
  return view;
}

json::object credential_view(const devices::credential& credential) {
  json::object view;
  view["id"] = credential.id;
  view["type"] = registry_views::type_name(credential.type);
  if (credential.type == devices::credential_type::certificate)
    view["fingerprint"] = text_or_null(credential.value);
  view["created_at"] = time_or_null(credential.created_at_ms);
  view["pending"] = credential.is_pending;
  return view;
}

json::object device_view(const actors::device_catalog& catalog,
                         const devices::device& device) {
  const auto& settings = device.settings;
  const auto& presence = device.presence;
  json::object attributes;
  for (const auto& [name, value] : settings.attributes)
    attributes[name] = value;
  json::array credentials;
  credentials.reserve(settings.credentials.size());
  for (const auto& credential : settings.credentials)
    credentials.emplace_back(credential_view(credential));
  json::object view;
  view["name"] = device.name;
  view["kind"] = settings.kind;
  view["group"] = text_or_null(catalog.path_of(settings.group));
  view["group_id"] = group_id_view(settings.group);
  view["namespace"] = settings.tenant;
  view["enabled"] = settings.enabled;
  view["gateway"] = text_or_null(settings.gateway);
  view["attributes"] = std::move(attributes);
  view["credentials"] = std::move(credentials);
  view["certificate"] = nullptr;
  if (device.certificate)
    view["certificate"] = certificate_view(*device.certificate);
  view["status"] = devices::name_of(presence.status);
  view["missing"] = presence.missing;
  view["connected_at"] = time_or_null(presence.connected_at_ms);
  view["disconnected_at"] = time_or_null(presence.disconnected_at_ms);
  view["disconnect_reason"] = text_or_null(presence.disconnect_reason);
  view["address"] = text_or_null(presence.address);
  view["created_at"] = time_or_null(device.created_at_ms);
  view["updated_at"] = time_or_null(device.updated_at_ms);
  view["version"] = device.version;
  return view;
}

} // namespace troupe::admin
