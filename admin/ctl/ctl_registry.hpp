#pragma once
// `troupe ctl device`, `device-kind` and `device-group`: arguments and output.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/devices/device_groups.hpp"
#include "admin/operations/devices/device_kinds.hpp"
#include "admin/operations/devices/device_registry.hpp"

namespace troupe::admin::ctl_registry {

inline constexpr ctl_argument kind_place[] = {
  {"NAME", "name", "The name of the kind"},
};
inline constexpr ctl_argument kind_places[] = {
  kind_place[0],
  {"--description", "description", "A note for operators, or none"},
  {"--acl", "acl", "ACL rules as the JSON array of the HTTP API, or none"},
  {"--reported-schema", "reported_schema",
   "The JSON Schema for the reported state, or none"},
  {"--desired-schema", "desired_schema",
   "The JSON Schema for the desired state, or none"},
  {"--missing-after", "missing_after",
   "How long a device is offline before it is missing, such as 15m, or none"},
  {"--signed-login", "signed_login",
   "true allows Aliyun's signed login, and stores new secrets readable"},
  {"--secret-hash", "secret_hash", "The hash for new secrets: sha256 or sm3"},
  {"--enroll", "enroll",
   "true registers unknown devices with a trusted certificate as disabled"},
  {"--enroll-group", "enroll_group", "The group of enrolled devices, or none"},
  {"--enroll-unit", "enroll_unit",
   "The organizational unit that their certificates must have, or none"},
};

inline constexpr ctl_argument group_place[] = {
  {"GROUP", "group", "The ID or path of the group"},
};
inline constexpr ctl_argument new_group_places[] = {
  {"PATH", "path", "The names from the root down, such as east/outlet-17"},
  {"--namespace", "owner", "The tenant of a new root, and of all below it"},
};
inline constexpr ctl_argument group_change_places[] = {
  group_place[0],
  {"--name", "name", "The new name"},
  {"--parent", "parent", "The ID or path of the new parent, or none"},
};
inline constexpr ctl_argument group_list_options[] = {
  {"--parent", "parent", "Only the groups directly below this ID or path"},
  {"--limit", "limit", "The most rows; 100 by default"},
};

inline constexpr ctl_argument device_place[] = {
  {"NAME", "name", "The name of the device, which is its Client Identifier"},
};
inline constexpr ctl_argument fingerprint_option{
  "--fingerprint", "fingerprint",
  "Accept only the certificate with this SHA-256"};
inline constexpr ctl_argument attributes_option{
  "--attributes", "attributes",
  "All its attributes, as a JSON object of texts"};
inline constexpr ctl_argument new_device_places[] = {
  device_place[0],
  {"KIND", "kind", "The name of its kind"},
  {"[GROUP]", "group", "The ID or path of its group"},
  {"--gateway", "gateway", "Another device, which may use its topics"},
  attributes_option,
  {"--credential", "credential",
   "secret, signed, certificate or none; by default a secret is generated"},
  fingerprint_option,
  {"--disabled", "disabled", "Refuse its logins until it is enabled",
   ctl_argument::kind::flag},
};
inline constexpr ctl_argument device_change_places[] = {
  device_place[0],
  {"--kind", "kind", "The name of its kind"},
  {"--group", "group", "The ID or path of its group, or none"},
  {"--gateway", "gateway", "Another device, which may use its topics, or none"},
  attributes_option,
};
inline constexpr ctl_argument new_credential_places[] = {
  device_place[0],
  {"--type", "type",
   "secret, signed or certificate; by default a secret is generated"},
  fingerprint_option,
  {"--rotate", "rotate",
   "Retire the earlier secrets or certificates once this one is used",
   ctl_argument::kind::flag},
};
inline constexpr ctl_argument credential_places[] = {
  device_place[0],
  {"ID", "id", "The ID of the credential, as device show prints it"},
};

base::result<ops::save_device_kind>
read_new_kind(const boost::json::object& with);
base::result<ops::save_device_kind>
read_kind_change(const boost::json::object& with);
base::result<ops::change_device_group>
read_group_change(const boost::json::object& with);
base::result<ops::change_device>
read_device_change(const boost::json::object& with);
base::result<ops::change_device> read_enabling(const boost::json::object& with);
base::result<ops::change_device>
read_disabling(const boost::json::object& with);

/// Prints a kind, group, device or credential, without its empty fields.
std::string print_fields(const boost::json::value& answer);
std::string print_kinds(const boost::json::value& answer);
std::string print_groups(const boost::json::value& answer);
std::string print_deleted(const boost::json::value& answer);

} // namespace troupe::admin::ctl_registry
