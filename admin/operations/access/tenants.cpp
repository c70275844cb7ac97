#include "admin/operations/access/tenants.hpp"

#include "actors/devices/file_store.hpp"
#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "admin/operations/previews.hpp"
#include "auth/glob.hpp"
#include "auth/tenant_name.hpp"
#include "server/access/tenant_records.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"

#include <boost/algorithm/string/split.hpp>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

/// Each shard sends its counts of all tenants to every node when one changes.
constexpr std::size_t tenants_max = 1'000;

template <class Request>
base::result<void> set_limits(server::tenant_config& config,
                              const Request& request) {
  config.max_sessions = request.max_sessions.value_or(config.max_sessions);
  config.messages_rate = request.messages_rate.value_or(config.messages_rate);
  config.bytes_rate = request.bytes_rate.value_or(config.bytes_rate);
  config.storage_percent =
    request.storage_percent.value_or(config.storage_percent);
  if (const auto limits = config.limits(); !limits)
    return limits.error();
  return {};
}

template <class Request>
std::string limits_for_log(const Request& request) {
  const auto option = [](const char* flag, const auto& value) {
    return value ? flag + log_word(*value) : std::string{};
  };
  return log_word(request.name)
         + option(" --max-sessions ", request.max_sessions)
         + option(" --messages-rate ", request.messages_rate)
         + option(" --bytes-rate ", request.bytes_rate)
         + option(" --storage-percent ", request.storage_percent);
}

json::value tenant_row(actors::node& node, const std::string& name,
                       const server::tenant_config& config) {
  const auto rate = [](const std::string& text) {
    return text == server::tenant_config::unlimited ? json::value(nullptr)
                                                    : json::value(text);
  };
  json::object row;
  row["namespace"] = name;
  row["sessions"] = node.shared().tenants.stats(name).sessions;
  row["max_sessions"] = nullptr;
  const auto default_percent = node.options().tenant_storage_percent;
  const auto limits = config.limits(default_percent);
  if (limits && limits->max_sessions)
    row["max_sessions"] = *limits->max_sessions;
  row["messages_rate"] = rate(config.messages_rate);
  row["bytes_rate"] = rate(config.bytes_rate);
  row["storage_percent"] = limits ? limits->storage_percent : default_percent;
  row["storage_is_default"] =
    config.storage_percent == server::tenant_config::by_setting;
  return row;
}

} // namespace

base::error no_such_tenant(std::string_view name) {
  return not_found("there is no tenant "
                   + in_quotes(server::shortened(name, 100)));
}

operation_result create_tenant::run(const operation_context& context) const {
  auto& shared = context.node.shared();
  if (!auth::is_tenant_name(name))
    return invalid(in_quotes(server::shortened(name, 100))
                   + " is not valid: " + std::string{auth::tenant_name_help});
  server::tenant_config config;
  if (const auto valid = set_limits(config, *this); !valid)
    return valid.error();
  if (server::tenant_deletions(shared.records).contains(name))
    return conflict("the deletion of the earlier tenant " + name
                    + " is not complete; delete it again to complete it");
  const auto tenants = server::tenant_configs(shared.records);
  if (tenants.size() >= tenants_max)
    return base::error{base::error_kind::exhausted,
                       "there are " + std::to_string(tenants_max)
                         + " tenants, which is the limit; delete one first"};
  operation_result refused = json::value{};
  if (tenants.size() == 0)
    refused = preview_command{"tenant create", "{}"}.run(context);
  const auto stored = tenants.put(name, config, 0);
  if (actors::is_outdated(stored))
    return base::error{base::error_kind::exists,
                       "the tenant " + name + " exists already"};
  if (!stored)
    return stored.error();
  auto row = tenant_row(context.node, name, config);
  if (refused && refused->is_object()
      && refused->get_object().contains("notes"))
    row.as_object()["refused"] = std::move(*refused);
  return row;
}

std::string create_tenant::log_text() const { return limits_for_log(*this); }

operation_result change_tenant::run(const operation_context& context) const {
  const auto edit = [&](std::optional<server::tenant_config>& config) {
    return config ? set_limits(*config, *this) : no_such_tenant(name);
  };
  const auto changed =
    server::tenant_configs(context.node.shared().records).change(name, edit);
  if (!changed)
    return changed.error();
  return tenant_row(context.node, name, **changed);
}

std::string change_tenant::log_text() const { return limits_for_log(*this); }

operation_result list_tenants::run(const operation_context& context) const {
  json::array rows;
  for (const auto& tenant :
       server::tenant_configs(context.node.shared().records).all())
    rows.push_back(tenant_row(context.node, tenant.name, tenant.value));
  return json::value(std::move(rows));
}

operation_result
show_tenant_config::run(const operation_context& context) const {
  const auto stored =
    server::tenant_configs(context.node.shared().records).find(name);
  if (!stored)
    return no_such_tenant(name);
  return tenant_row(context.node, name, *stored);
}

operation_result show_tenant::run(const operation_context& context) const {
  auto found = show_tenant_config{name}.run(context);
  if (!found)
    return found;
  auto& row = found->as_object();
  auto& shared = context.node.shared();
  const auto stored = shared.tenants.storage().stats(name);
  row["stored_bytes"] = stored.bytes;
  row["retained_messages"] = stored.own.retained;
  row["delayed_messages"] = stored.own.delayed;
  std::uint64_t file_bytes = 0;
  for (const auto& file : actors::list_files(shared, name))
    file_bytes += file.size;
  row["file_bytes"] = file_bytes;
  json::array missing;
  for (const auto& reply : context.services.runner->gather(
         read_tenant_counters{name}, context.caller)) {
    if (!reply.result) {
      missing.emplace_back(reply.node);
      continue;
    }
    const auto& counters = reply.result->as_object();
    for (const auto& one : counters) {
      const std::string key{one.key().data(), one.key().size()};
      const auto sum =
        server::number_in(row, key) + server::number_in(counters, key);
      row[key] = sum;
    }
  }
  if (!missing.empty())
    row["missing"] = std::move(missing);
  return found;
}

operation_result
read_tenant_counters::run(const operation_context& context) const {
  const auto stats = context.node.shared().tenants.stats(name);
  json::object counters;
  counters["connections"] = stats.connections;
  counters["disk_share_reached"] = stats.storage.fills_disk ? 1U : 0U;
  for (std::size_t i = 0; i < stats.counters.size(); ++i)
    counters[actors::tenant_counter_names[i]] = stats.counters[i];
  return json::value(std::move(counters));
}

operation_result assign_users::run(const operation_context& context) const {
  if (name != auth::head_office
      && !server::tenant_configs(context.node.shared().records).contains(name))
    return no_such_tenant(name);
  if (users.empty() && clients.empty())
    return invalid("name the users with --user, for example --user 'till-*'");
  if (!clients.empty() && name != auth::head_office)
    return invalid("a tenant cannot have the password of a client ID");
  auto* accounts = context.services.runner->on_control(
    [](server::broker& broker) { return &broker.shared_accounts(); });
  std::size_t count = 0;
  for (const auto kind :
       {server::user_kind::user_name, server::user_kind::client_id}) {
    std::vector<std::string> patterns;
    boost::split(patterns,
                 kind == server::user_kind::user_name ? users : clients,
                 [](char c) { return c == '\n'; });
    const auto assigned = accounts->assign(
      kind,
      [&](std::string_view user) {
        return auth::any_glob_matches(patterns, user);
      },
      name);
    if (!assigned)
      return assigned.error();
    count += *assigned;
  }
  if (count == 0)
    return not_found("no user of the HTTP API matches and lacks a namespace; "
                     "for a password file, use troupe passwd assign");
  context.services.runner->on_control(
    [accounts](server::broker&) { accounts->apply(); });
  return json::value{{"namespace", name}, {"assigned", count}};
}

std::string assign_users::log_text() const {
  return log_word(name) + (users.empty() ? "" : " --user " + log_word(users))
         + (clients.empty() ? "" : " --client " + log_word(clients));
}

operation_list tenant_operations() {
  return entries_of<create_tenant, change_tenant, list_tenants,
                    show_tenant_config, show_tenant, read_tenant_counters,
                    assign_users, delete_tenant>;
}

} // namespace troupe::admin::ops
