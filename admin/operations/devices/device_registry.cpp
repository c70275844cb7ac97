#include "admin/operations/devices/device_registry.hpp"

#include "actors/clients/access/device_authenticator.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/operations/operations.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/certificates/certificate_retirement.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_placement.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "devices/credentials.hpp"
#include "devices/rotation.hpp"

#include <functional>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {
namespace device_steps {

using devices::device_settings;
using devices::quoted_value;

/// How often a change is repeated that other changes have overtaken.
constexpr int attempts_max = 32;

base::error overtaken(const std::string& name) {
  return conflict("other callers keep changing the device " + name
                  + "; try again");
}

base::result<void> set_attributes(const std::string& text,
                                  devices::text_map& attributes) {
  boost::system::error_code error;
  const auto parsed = json::parse(text.empty() ? "{}" : text.c_str(), error);
  auto malformed = invalid(R"(the attributes have to be a JSON object with )"
                           R"(text values, such as {"model":"x7"})");
  if (error || !parsed.is_object())
    return malformed;
  attributes.clear();
  for (const auto& member : parsed.get_object()) {
    const auto* value = member.value().if_string();
    if (value == nullptr)
      return malformed;
    attributes.emplace(std::string(member.key().data(), member.key().size()),
                       std::string(value->data(), value->size()));
  }
  return {};
}

base::result<void> set_group(actors::shared_state& node,
                             const change_device& request,
                             device_settings& settings) {
  devices::device_group chosen;
  if (!request.group->empty()) {
    auto found = require_group(node, *request.group, request.tenant);
    if (!found)
      return found.error();
    chosen = std::move(*found);
  } else if (!request.tenant.empty()) {
    return invalid("a device of a tenant needs a group");
  } else if (!settings.tenant.empty()) {
    return invalid("a device of a tenant needs a group; to give the device to "
                   "the head office, name a group of the head office");
  }
  settings.group = std::move(chosen.id);
  settings.tenant = std::move(chosen.tenant);
  return {};
}

base::result<void> check_gateway(actors::shared_state& node,
                                 const device_settings& settings) {
  const auto gateway = require_device(node, settings.gateway, settings.tenant);
  if (!gateway && gateway.error().kind != base::error_kind::not_found)
    return gateway.error();
  if (gateway && gateway->settings.tenant == settings.tenant)
    return {};
  return invalid("the gateway " + quoted_value(settings.gateway)
                 + " has to be another registered device of the same tenant");
}

base::result<void> set_all(actors::shared_state& node,
                           const change_device& request,
                           device_settings& settings) {
  const auto old_tenant = settings.tenant;
  const auto old_gateway = settings.gateway;
  if (request.kind)
    if (const auto kind = require_kind(node, *request.kind); !kind)
      return kind.error();
  settings.kind = request.kind.value_or(settings.kind);
  settings.enabled = request.enabled.value_or(settings.enabled);
  settings.gateway = request.gateway.value_or(settings.gateway);
  base::result<void> valid;
  if (request.group)
    valid = set_group(node, request, settings);
  if (valid && request.attributes)
    valid = set_attributes(*request.attributes, settings.attributes);
  if (valid && !settings.gateway.empty()
      && (settings.gateway != old_gateway || settings.tenant != old_tenant))
    valid = check_gateway(node, settings);
  return valid;
}

struct issued_credential {
  devices::credential stored{};
  std::string generated_secret{}; ///< empty: the broker has made none
};

base::result<issued_credential> issue(actors::shared_state& node,
                                      const add_device_credential& request,
                                      const std::string& kind_name) {
  const auto now_ms = node.options.world.wall_ms();
  const auto& type = request.type;
  if (type == "certificate" || (type.empty() && !request.fingerprint.empty())) {
    if (request.secret)
      return invalid("a credential of the type certificate has no secret");
    auto made = devices::certificate_credential(request.fingerprint, now_ms);
    if (!made)
      return made.error();
    return issued_credential{std::move(*made)};
  }
  if (!type.empty() && type != "secret" && type != "signed")
    return invalid("the type of a credential is secret, signed or certificate, "
                   "and not "
                   + quoted_value(type));
  if (!request.fingerprint.empty())
    return invalid("only a certificate has a fingerprint");
  auto kind = require_kind(node, kind_name);
  if (!kind)
    return kind.error();
  if (type == "signed" && !kind->signed_login)
    return invalid("the device kind " + kind_name
                   + " does not allow signed logins; set its signed_login");
  const auto secret = request.secret ? *request.secret : devices::new_secret();
  if (type == "signed" && devices::is_password_hash(secret))
    return invalid("a signed login needs the secret itself, and not its hash");
  if (type == "secret")
    kind->signed_login = false; // It is hashed even for such a kind.
  auto made = actors::make_secret_credential(*kind, secret, now_ms);
  if (!made)
    return made.error();
  return issued_credential{std::move(*made),
                           request.secret ? std::string{} : secret};
}

base::result<devices::outcome> apply_one(actors::shared_state& node,
                                         const std::string& name,
                                         devices::change what) {
  const actors::device_store store{node};
  const auto applied = store.apply(store.shard_of(name), std::move(what));
  if (!applied)
    return applied.error();
  return applied->outcomes.at(0);
}

/// @param row  has the ID and version that were read, or 0 for a new device.
/// @param before  the settings that were read; nullopt for a new device.
base::result<devices::outcome>
write(actors::shared_state& node, const devices::device& row,
      const std::optional<device_settings>& before) {
  if (const auto valid = devices::check_device(row.name, row.settings); !valid)
    return valid.error();
  if (const auto ready = prepare_device_name(node, row.name); !ready)
    return ready.error();
  devices::put_devices put;
  put.items.push_back({row.name, row.id, row.version, row.settings});
  auto written = apply_one(node, row.name, devices::change{std::move(put)});
  if (!written || *written != devices::outcome::done
      || (before && has_same_placement(*before, row.settings)))
    return written;
  refresh_catalog(node);
  const auto stands = confirm_placement(node, row.name, before, row.settings);
  if (!stands)
    return stands.error();
  if (!*stands)
    return conflict("the kind or the group for the device " + row.name
                    + " has just been deleted; choose another one");
  return written;
}

/// The device after a committed `write`. If it cannot be read back, the caller
/// still has to learn of the success, and of a new secret.
json::object view_after_write(actors::shared_state& node, devices::device row) {
  if (auto stored = require_device(node, row.name, row.settings.tenant))
    row = std::move(*stored);
  else
    ++row.version;
  return device_view(node.devices->catalog, row);
}

/// A session never passes to another tenant, so it would lock the name.
void discard_session(actors::node& node, const std::string& name,
                     const std::string& tenant) {
  if (actors::operations{node, tenant}.discard_session(name)
      == actors::operations::outcome::late)
    node.shared().log(
      {.level = actors::log_level::warning,
       .cause = "devices.session",
       .text = "the session of this deleted or moved device may remain; end it "
               "with troupe ctl clients disconnect --discard",
       .client = name});
}

using editor = std::function<base::result<void>(device_settings&)>;

/// Reads, edits and writes a device, again if another change comes between.
/// @returns the row that was read, with the settings that were written.
base::result<devices::device> edit(actors::node& node, const std::string& name,
                                   const std::string& tenant,
                                   std::optional<std::uint64_t> version,
                                   const editor& change) {
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    auto row = require_device(node.shared(), name, tenant);
    if (!row)
      return row;
    const auto before = row->settings;
    auto valid = check_version(version, row->version);
    if (valid)
      valid = change(row->settings);
    if (!valid)
      return valid.error();
    const auto written = write(node.shared(), *row, before);
    if (!written)
      return written.error();
    if (*written != devices::outcome::done
        && *written != devices::outcome::unchanged)
      continue;
    if (row->settings.tenant != before.tenant)
      discard_session(node, name, before.tenant);
    return row;
  }
  return overtaken(name);
}

} // namespace device_steps
} // namespace

operation_result create_device::run(const operation_context& context) const {
  auto& node = context.node.shared();
  devices::device row{.name = name};
  if (const auto valid = device_steps::set_all(node,
                                               {.name = name,
                                                .tenant = tenant,
                                                .kind = kind,
                                                .group = group,
                                                .enabled = !disabled,
                                                .gateway = gateway,
                                                .attributes = attributes},
                                               row.settings);
      !valid)
    return valid.error();
  std::string generated_secret;
  if (credential != "none") {
    auto issued = device_steps::issue(
      node, {.type = credential, .secret = secret, .fingerprint = fingerprint},
      kind);
    if (!issued)
      return issued.error();
    row.settings.credentials.push_back(std::move(issued->stored));
    generated_secret = std::move(issued->generated_secret);
  } else if (secret || !fingerprint.empty()) {
    return invalid("the credential type none has no secret or fingerprint");
  }
  const auto written = device_steps::write(node, row, std::nullopt);
  if (!written)
    return written.error();
  if (*written != devices::outcome::done)
    return conflict("the device " + name + " exists already");
  auto view = device_steps::view_after_write(node, std::move(row));
  if (!generated_secret.empty())
    view["secret"] = generated_secret;
  return json::value(std::move(view));
}

std::string create_device::log_text() const { return log_word(name); }

operation_result change_device::run(const operation_context& context) const {
  auto& node = context.node.shared();
  auto row =
    device_steps::edit(context.node, name, tenant, version,
                       [&](devices::device_settings& settings) {
                         return device_steps::set_all(node, *this, settings);
                       });
  if (!row)
    return row.error();
  return json::value(device_steps::view_after_write(node, std::move(*row)));
}

std::string change_device::log_text() const {
  if (!enabled)
    return log_word(name);
  return log_word(name) + (*enabled ? " --enabled true" : " --enabled false");
}

operation_result show_device::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto row = require_device(node, name, tenant);
  if (!row)
    return row.error();
  return json::value(device_view(node.devices->catalog, *row));
}

operation_result delete_device::run(const operation_context& context) const {
  auto& node = context.node.shared();
  for (int attempt = 0; attempt < device_steps::attempts_max; ++attempt) {
    const auto row = require_device(node, name, tenant);
    if (!row)
      return row.error();
    if (const auto same = check_version(version, row->version); !same)
      return same.error();
    if (const auto retired =
          context.services.runner->on_control(&certificate_retirement::of)
            .of_devices({*row});
        !retired)
      return retired.error();
    devices::delete_devices deletion;
    deletion.items.push_back({name, row->id, row->version});
    const auto deleted =
      device_steps::apply_one(node, name, devices::change{std::move(deletion)});
    if (!deleted)
      return deleted.error();
    if (*deleted != devices::outcome::done)
      continue;
    device_steps::discard_session(context.node, name, row->settings.tenant);
    return json::value{{"name", name}, {"deleted", true}};
  }
  return device_steps::overtaken(name);
}

std::string delete_device::log_text() const { return log_word(name); }

operation_result
add_device_credential::run(const operation_context& context) const {
  device_steps::issued_credential added;
  const auto row = device_steps::edit(
    context.node, name, tenant, std::nullopt,
    [&](devices::device_settings& settings) -> base::result<void> {
      auto issued =
        device_steps::issue(context.node.shared(), *this, settings.kind);
      if (!issued)
        return issued.error();
      added = std::move(*issued);
      if (rotate)
        devices::rotate_credential(settings.credentials, added.stored);
      else
        settings.credentials.push_back(added.stored);
      if (devices::settled_count(settings.credentials)
          > devices::device_settings::credentials_max)
        return conflict("the device " + name
                        + " has two credentials, which is the limit; delete "
                          "one first");
      return {};
    });
  if (!row)
    return row.error();
  auto view = credential_view(row->settings.credentials.back());
  if (!added.generated_secret.empty())
    view["secret"] = added.generated_secret;
  return json::value(std::move(view));
}

std::string add_device_credential::log_text() const { return log_word(name); }

operation_result
delete_device_credential::run(const operation_context& context) const {
  const auto row = device_steps::edit(
    context.node, name, tenant, std::nullopt,
    [&](devices::device_settings& settings) -> base::result<void> {
      if (std::erase_if(settings.credentials,
                        [this](const auto& stored) { return stored.id == id; })
          == 0)
        return not_found("the device " + name + " has no credential "
                         + devices::quoted_value(id));
      return {};
    });
  if (!row)
    return row.error();
  return json::value{{"name", id}, {"deleted", true}};
}

std::string delete_device_credential::log_text() const {
  return log_word(name) + ' ' + log_word(id);
}

operation_list registry_operations() {
  return entries_of<create_device, change_device, show_device, delete_device,
                    add_device_credential, delete_device_credential>;
}

} // namespace troupe::admin::ops
