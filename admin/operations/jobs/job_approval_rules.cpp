// Shows and changes the rules that make jobs need a second person.

#include "actors/devices/approval_rules.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/jobs/jobs.hpp"

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

base::result<void> check_rule_owner(actors::shared_state& node,
                                    const std::string& tenant) {
  refresh_catalog(node);
  if (!tenant_exists(node.records, tenant))
    return no_such_tenant(tenant);
  return {};
}

json::value approval_rule_view(actors::shared_state& node,
                               const std::string& tenant) {
  const auto rule = actors::approval_rules(node.records)
                      .find(tenant)
                      .value_or(devices::approval_rule{});
  json::object fields;
  fields["namespace"] = tenant;
  fields["max_devices"] = field_codec::encode(rule.max_devices);
  fields["effective_max_devices"] =
    field_codec::encode(actors::approval_limit(node.records, tenant));
  if (!rule.proposers.empty()) {
    auto& proposal = fields["proposal"].emplace_object();
    proposal["max_devices"] = field_codec::encode(rule.proposed_max_devices);
    proposal["by"] = rule.proposers.front();
  }
  return json::value(std::move(fields));
}

} // namespace

operation_result
show_approval_rule::run(const operation_context& context) const {
  auto& node = context.node.shared();
  if (const auto valid = check_rule_owner(node, tenant); !valid)
    return valid.error();
  return approval_rule_view(node, tenant);
}

operation_result
change_approval_rule::run(const operation_context& context) const {
  auto& node = context.node.shared();
  if (const auto valid = check_rule_owner(node, tenant); !valid)
    return valid.error();
  devices::device_limit wanted;
  if (max_devices != "off"
      && !field_codec::decode(json::value(max_devices), wanted))
    return invalid("the limit has to be a number of devices or off, not "
                   + in_quotes(server::shortened(max_devices, 64)));
  const auto changed =
    actors::approval_rules(node.records)
      .change(tenant, [&](std::optional<devices::approval_rule>& rule) {
        return devices::change_approval_rule(rule ? *rule : rule.emplace(),
                                             wanted, by);
      });
  if (!changed)
    return changed.error();
  return approval_rule_view(node, tenant);
}

} // namespace troupe::admin::ops
