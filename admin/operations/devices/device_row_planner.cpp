#include "admin/operations/devices/device_row_planner.hpp"

#include "actors/clients/access/device_authenticator.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "base/tenant_name.hpp"
#include "base/wall_time.hpp"
#include "devices/credentials.hpp"
#include "devices/renewal.hpp"
#include "devices/rotation.hpp"
#include "devices/topics.hpp"

#include <algorithm>
#include <utility>

namespace troupe::admin {

namespace {

using credential_list = std::vector<devices::credential>;

/// Makes `only` the device's one credential of its family.
void replace_family(credential_list& credentials, devices::credential only) {
  std::erase_if(credentials, [&only](const devices::credential& one) {
    return one != only && devices::is_same_family(one, only);
  });
  if (!std::ranges::contains(credentials, only))
    credentials.push_back(std::move(only));
}

/// @param is_known  The device has this credential already.
/// @returns whether it waits for its first use beside an older one.
bool take_imported(credential_list& credentials,
                   const devices::credential& imported, bool is_known,
                   credential_import how) {
  if (is_known && how == credential_import::rotate)
    return imported.is_pending
           && std::any_of(
             credentials.begin(), credentials.end(), [&](const auto& one) {
               return one != imported && devices::is_same_family(one, imported);
             });
  if (how == credential_import::replace) {
    replace_family(credentials, imported);
    return false;
  }
  devices::rotate_credential(credentials, imported);
  return credentials.back().is_pending;
}

base::result<bool> set_imported_secret(credential_list& credentials,
                                       const std::string& secret,
                                       const devices::device_kind& kind,
                                       credential_import how) {
  const auto type = kind.signed_login && !devices::is_password_hash(secret)
                      ? devices::credential_type::signing_secret
                      : devices::credential_type::secret;
  auto same = credentials.end();
  for (auto at = credentials.begin(); at != credentials.end(); ++at) {
    if (!devices::is_credential_of(*at, secret))
      continue;
    if (at->type == type)
      return take_imported(credentials, *at, true, how);
    same = at;
  }
  auto made = actors::make_secret_credential(kind, secret, base::wall_ms());
  if (!made)
    return made.error();
  const bool is_known = same != credentials.end();
  if (is_known) { // The kind's `signed_login` has changed.
    made->is_pending = same->is_pending;
    *same = *made;
  }
  return take_imported(credentials, *made, is_known, how);
}

bool uses_renewed_certificate(const credential_list& credentials) {
  return std::any_of(
    credentials.begin(), credentials.end(), [](const devices::credential& one) {
      return !one.is_pending && one.id.starts_with(devices::renewed_id_prefix);
    });
}

base::result<bool> set_imported_certificate(credential_list& credentials,
                                            const std::string& fingerprint,
                                            credential_import how) {
  auto made = devices::certificate_credential(fingerprint, base::wall_ms());
  if (!made)
    return ops::invalid(made.error().message + ", or the word any");
  const auto same =
    std::find_if(credentials.begin(), credentials.end(), [&](const auto& one) {
      return one.type == made->type && one.value == made->value;
    });
  const bool is_known = same != credentials.end();
  // The first use of a retired certificate would delete the renewed one.
  if (!is_known && how == credential_import::rotate
      && uses_renewed_certificate(credentials))
    return ops::conflict(
      "the device has renewed its certificate, so this one may be retired; "
      "leave the column certificate empty, or add a new one with troupe ctl "
      "device add-credential --rotate");
  return take_imported(credentials, is_known ? *same : *made, is_known, how);
}

base::result<void> set_imported_credentials(device_row_plan& planned,
                                            const devices::table_row& row,
                                            const devices::device_kind& kind,
                                            credential_import how) {
  auto& credentials = planned.settings.credentials;
  base::result<bool> waits = false;
  if (!row.secret.empty())
    waits = set_imported_secret(credentials, row.secret, kind, how);
  planned.keeps_old_credential = waits && *waits;
  if (waits && row.fingerprint)
    waits = set_imported_certificate(credentials, *row.fingerprint, how);
  if (!waits)
    return waits.error();
  planned.keeps_old_credential |= *waits;
  return {};
}

} // namespace

device_row_planner::device_row_planner(actors::shared_state& node,
                                       std::string tenant, bool names_office,
                                       bool replaces_credentials)
  : node_(node),
    tenant_(std::move(tenant)),
    names_office_(names_office),
    credentials_(replaces_credentials ? credential_import::replace
                                      : credential_import::rotate),
    groups_before_(node.devices->catalog.read_groups(
      [](const devices::group_tree& tree) { return tree.all().size(); })) {}

bool device_row_planner::wants_namespaces() const {
  return tenant_.empty() && !names_office_
         && (has_named_namespace_
             || (node_.devices->explicit_head_office.load()
                 && node_.tenants.has_tenants()));
}

bool device_row_planner::lacks_namespace(const devices::table_row& row,
                                         bool is_new) const {
  if (is_new && has_named_namespace_)
    return true;
  if (row.group.empty())
    return false;
  const auto group =
    node_.devices->catalog.read_groups([&](const devices::group_tree& tree) {
      return tree.next_for_path(row.group, tenant_);
    });
  return group && !ops::check_implicit_root(node_, *group);
}

base::result<void> device_row_planner::place(const devices::table_row& row,
                                             device_row_plan& planned) const {
  if (!tenant_.empty() && !row.tenant.empty() && row.tenant != tenant_)
    return ops::invalid("the namespace has to be empty or " + tenant_ + ", not "
                        + devices::quoted_value(row.tenant));
  const bool is_office_row = row.tenant == base::head_office;
  const auto& tenant = tenant_.empty() && !is_office_row ? row.tenant : tenant_;
  if (!tenant.empty() && !node_.tenants.find(tenant))
    return ops::no_such_tenant(tenant);
  auto& settings = planned.settings;
  if (!row.group.empty()) {
    const auto group =
      node_.devices->catalog.read_groups([&](const devices::group_tree& tree) {
        return tree.next_for_path(row.group, tenant);
      });
    if (!group)
      return group.error();
    if (!is_office_row && !names_office_)
      if (auto valid = ops::check_implicit_root(node_, *group); !valid)
        return valid;
    planned.lacks_group = group->version == 0;
    settings.group = planned.lacks_group ? std::string{} : group->id;
    settings.tenant = group->tenant;
  } else if (!tenant.empty() && settings.tenant != tenant) {
    return ops::invalid(
      "the group is missing, and a tenant's device needs one");
  }
  if (!settings.tenant.empty() && !node_.tenants.find(settings.tenant))
    return ops::no_such_tenant(settings.tenant);
  return {};
}

base::result<void>
device_row_planner::check_owner(const devices::table_row& row,
                                const std::string& owner, bool is_new) const {
  // A tenant can create any root group before the head office does.
  if (!owner.empty() && owner != row.tenant && (is_new || !row.tenant.empty()))
    return ops::conflict("the group belongs to the tenant " + owner
                         + "; choose another group, or give the device to that "
                           "tenant by naming it in the column namespace");
  if (is_new && row.tenant.empty() && has_named_namespace_ && !names_office_)
    return ops::invalid("other rows have a namespace, but this one has none; "
                        "write a tenant, or @head-office for a device that may "
                        "reach all tenants");
  return {};
}

base::result<device_row_plan>
device_row_planner::plan(const devices::table_row& row,
                         const devices::device* existing) const {
  device_row_plan planned;
  auto& settings = planned.settings;
  if (existing != nullptr) {
    if (!tenant_.empty() && existing->settings.tenant != tenant_)
      return ops::conflict("the name is taken; choose another one");
    settings = existing->settings;
  }
  row.apply_to(settings);
  if (settings.kind.empty())
    return ops::invalid("the kind is missing, and a new device needs one");
  const auto kind = node_.devices->catalog.find_compiled_kind(settings.kind);
  if (!kind)
    return ops::invalid("there is no kind "
                        + devices::quoted_value(settings.kind)
                        + "; correct it, or create the kind first");
  auto valid = place(row, planned);
  if (valid && existing != nullptr
      && settings.tenant != existing->settings.tenant)
    return ops::conflict("the group belongs to another tenant than the device; "
                         "move it with PUT /devices/{name}");
  if (valid && tenant_.empty())
    valid = check_owner(row, settings.tenant, existing == nullptr);
  if (valid)
    valid = set_imported_credentials(planned, row, kind->kind, credentials_);
  if (valid)
    valid = devices::check_device(row.name, settings);
  if (!valid)
    return valid.error();
  return planned;
}

base::result<void>
device_row_planner::note_missing_groups(const std::string& path) {
  std::vector<std::string> missing;
  // The groups above one that exists or is noted need no lookup.
  for (auto above = path; !missing_paths_.contains(above)
                          && !node_.devices->catalog.find_path(above, {});) {
    missing.push_back(above);
    const auto slash = above.rfind('/');
    if (slash == std::string::npos)
      break;
    above.resize(slash);
  }
  if (groups_before_ + missing_paths_.size() + missing.size()
      > devices::device_group::count_max)
    return base::error{base::error_kind::exhausted,
                       "there would be more than "
                         + std::to_string(devices::device_group::count_max)
                         + " groups, which is the limit"};
  missing_paths_.insert(missing.begin(), missing.end());
  return {};
}

} // namespace troupe::admin
