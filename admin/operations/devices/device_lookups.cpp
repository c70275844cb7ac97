#include "admin/operations/devices/device_lookups.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/errors.hpp"
#include "devices/topics.hpp"

namespace troupe::admin::ops {

void refresh_catalog(actors::shared_state& node) {
  // The answer follows all earlier changes in this node's feed.
  if (node.clustered())
    static_cast<void>(
      actors::shard_queries{node, {actors::freshness::current_or_isolated}}.ask(
        shard::shared_records::shard, actors::status_query{}));
}

base::result<devices::device_kind> require_kind(actors::shared_state& node,
                                                std::string_view name) {
  const auto& catalog = node.devices->catalog;
  if (auto kind = catalog.find_kind(name))
    return std::move(*kind);
  refresh_catalog(node);
  if (auto kind = catalog.find_kind(name))
    return std::move(*kind);
  return invalid("there is no device kind " + devices::quoted_value(name));
}

base::result<devices::device_group> require_group(actors::shared_state& node,
                                                  std::string_view id_or_path,
                                                  std::string_view tenant) {
  const auto& catalog = node.devices->catalog;
  if (auto group = catalog.resolve_group(id_or_path, tenant))
    return std::move(*group);
  refresh_catalog(node);
  if (auto group = catalog.resolve_group(id_or_path, tenant))
    return std::move(*group);
  return invalid("there is no device group with the ID or path "
                 + devices::quoted_value(id_or_path));
}

base::result<void> require_tenant(actors::shared_state& node,
                                  const std::string& name) {
  if (name.empty() || tenant_exists(node.records, name))
    return {};
  return not_found("there is no tenant " + devices::quoted_value(name));
}

base::result<devices::device> require_device(actors::shared_state& node,
                                             std::string_view name,
                                             std::string_view tenant) {
  if (!devices::is_device_name(name))
    return no_such_device(name);
  auto found = actors::device_store{node}.find(name);
  if (!found)
    return found.error();
  if (!*found || (!tenant.empty() && (*found)->settings.tenant != tenant))
    return no_such_device(name);
  return std::move(**found);
}

base::result<void> prepare_device_name(actors::shared_state& node,
                                       std::string_view name) {
  if (!devices::is_dotted_name(name))
    return {};
  const actors::text_table record{node.records, devices::dotted_names_record};
  if (record.contains({}))
    return {};
  const auto ready = actors::device_store{node}.mirror_old_subscriptions();
  return ready ? record.put({}, "{}", actors::any_revision) : ready;
}

base::result<void> check_implicit_root(const actors::shared_state& node,
                                       const devices::device_group& next) {
  if (next.version != 0 || !next.parent.empty() || !next.tenant.empty()
      || !node.devices->explicit_head_office.load()
      || !node.tenants.has_tenants())
    return {};
  return invalid("the new root group " + devices::quoted_value(next.name)
                 + " has no namespace, and auth.explicit_head_office is set; "
                   "name a tenant or @head-office");
}

base::error no_such_device(std::string_view name) {
  return not_found("there is no device " + devices::quoted_value(name));
}

base::error as_missing(base::error error) {
  if (error.kind == base::error_kind::invalid)
    error.kind = base::error_kind::not_found;
  return error;
}

base::result<void> check_version(std::optional<std::uint64_t> given,
                                 std::uint64_t current) {
  if (!given || *given == current)
    return {};
  return conflict("the request has the version " + std::to_string(*given)
                  + ", but the current one is " + std::to_string(current)
                  + "; read the object again, and repeat the change");
}

} // namespace troupe::admin::ops
