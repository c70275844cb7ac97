// Tenants, with the routes of EMQX's managed namespaces.

#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace tenant_routes {

/// EMQX's form of the limits in a tenant's row.
api_result config_of(operation_result&& row) {
  if (!row)
    return to_api(row.error());
  const auto limit = [&](const char* key) {
    const auto& value = row->at(key);
    return value.is_null() ? json::value("infinity") : value;
  };
  json::object rates;
  rates["messages"].emplace_object()["rate"] = limit("messages_rate");
  rates["bytes"].emplace_object()["rate"] = limit("bytes_rate");
  json::object config;
  config["session"].emplace_object()["max_sessions"] = limit("max_sessions");
  config["limiter"].emplace_object()["tenant"] = std::move(rates);
  config["storage"].emplace_object()["percent"] =
    row->at("storage_is_default").as_bool() ? json::value("default")
                                            : row->at("storage_percent");
  return json::value(std::move(config));
}

/// Reads `limiter.tenant`, which is an object or the text `disabled`.
base::result<void> read_rates(const json::value& rates,
                              ops::change_tenant& change) {
  if (rates == "disabled") {
    change.messages_rate = change.bytes_rate = "infinity";
    return {};
  }
  auto malformed =
    ops::invalid(R"(limiter.tenant has to be "disabled", or an object such as )"
                 R"({"messages":{"rate":"1000/s"},"bytes":{"rate":"1MB/s"}})");
  if (!rates.is_object())
    return malformed;
  for (const auto& one : rates.get_object()) {
    const auto* fields = one.value().if_object();
    const bool is_messages = one.key() == "messages";
    if (fields == nullptr || (!is_messages && one.key() != "bytes")
        || !fields->contains("rate")
        || fields->size() != (fields->contains("burst") ? 2U : 1U))
      return malformed;
    (is_messages ? change.messages_rate : change.bytes_rate) =
      server::text_in(*fields, "rate");
  }
  return {};
}

api_result list_names(api_server& api, const api_request& request) {
  const auto rows = api.run(request, ops::list_tenants{});
  if (!rows)
    return to_api(rows.error());
  const auto& own = request.who.tenant;
  const auto limit = request.number("limit", rows->as_array().size());
  json::array names;
  for (const auto& row : rows->as_array())
    if (const auto name = server::text_in(row.as_object(), "namespace");
        (own.empty() || name == own) && name > request.parameter("last_ns")
        && names.size() < limit)
      names.emplace_back(name);
  return json::value(std::move(names));
}

api_result create(api_server& api, const api_request& request) {
  return no_content(
    api.run(request, ops::create_tenant{.name = request.parameter("ns")}));
}

api_result remove(api_server& api, const api_request& request) {
  return no_content(
    api.run(request, ops::delete_tenant{request.parameter("ns")}));
}

api_result show_config(api_server& api, const api_request& request) {
  return config_of(
    api.run(request, ops::show_tenant_config{request.parameter("ns")}));
}

api_result change_config(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  ops::change_tenant change{.name = request.parameter("ns")};
  if (const auto* session = body.if_contains("session");
      session != nullptr && session->as_object().contains("max_sessions"))
    change.max_sessions = server::text_in(session->as_object(), "max_sessions");
  if (const auto* share = body.if_contains("storage");
      share != nullptr && share->as_object().contains("percent"))
    change.storage_percent = server::text_in(share->as_object(), "percent");
  if (const auto* limiter = body.if_contains("limiter"))
    if (const auto* rates = limiter->as_object().if_contains("tenant"))
      if (const auto read = read_rates(*rates, change); !read)
        return to_api(read.error());
  return config_of(api.run(request, change));
}

api_result count_clients(api_server& api, const api_request& request) {
  const auto row =
    api.run(request, ops::show_tenant_config{request.parameter("ns")});
  if (!row)
    return to_api(row.error());
  json::object count;
  count["count"] = row->at("sessions");
  return json::value(std::move(count));
}

api_result show_metrics(api_server& api, const api_request& request) {
  return to_api(api.run(request, ops::show_tenant{request.parameter("ns")}));
}

constexpr api_field name_parameter[] = {text("ns", "The name of the tenant")};
constexpr api_field list_parameters[] = {
  text("last_ns", "Lists only the names after this one"),
  integer("limit", "The most names; all by default").in(1, 10'000)};

constexpr api_field session_fields[] = {
  any("max_sessions", "The most sessions in the whole cluster, connected or "
                      "not, or infinity")};
constexpr api_field limiter_fields[] = {
  any("tenant",
      R"(The rates on each node, as {"messages":{"rate":"1000/s"},"bytes":)"
      R"({"rate":"1MB/s"}}, or disabled. A rate may be infinity, and burst )"
      "is ignored")};
constexpr api_field storage_fields[] = {
  any("percent",
      "The tenant's share of what the others leave of the disk and of the "
      "limits on retained and delayed messages and files: 1 to 100, or default "
      "for durable.tenant_share")};
constexpr api_field config_fields[] = {
  object("session", "The limit of sessions", session_fields),
  object("limiter", "The limits of publishing", limiter_fields),
  object("storage", "The limit of stored data", storage_fields)};
constexpr api_field tenant_config = object(config_fields);
constexpr api_field count_fields[] = {
  integer("count", "Sessions in the whole cluster, connected or not").must()};
constexpr api_field metric_fields[] = {
  text("namespace", "The name of the tenant").must(),
  integer("sessions", "Sessions, connected or not").must(),
  integer("max_sessions", "The limit of sessions").or_null(),
  text("messages_rate", "The limit of messages on each node").or_null(),
  text("bytes_rate", "The limit of bytes on each node").or_null(),
  integer("connections", "Connected clients").must(),
  integer("messages_received", "Messages that the tenant has published").must(),
  integer("messages_sent", "Messages sent to the tenant's clients").must(),
  integer("bytes_received", "Payload bytes that the tenant has published")
    .must(),
  integer("bytes_sent", "Payload bytes sent to the tenant's clients").must(),
  integer("connections_refused", "Connections refused by max_sessions").must(),
  integer("rate_limited", "Times that a publisher had to wait for a rate")
    .must(),
  integer("storage_percent", "The tenant's share of the storage").must(),
  boolean("storage_is_default", "Whether durable.tenant_share sets the share")
    .must(),
  integer("stored_bytes",
          "Bytes of waiting, retained and delayed messages, without replicas")
    .must(),
  integer("retained_messages",
          "Retained messages, and delayed ones that will be retained")
    .must(),
  integer("delayed_messages", "Delayed messages").must(),
  integer("file_bytes", "Bytes of the tenant's files").must(),
  integer("disk_share_reached",
          "The nodes on whose disks the tenant has its share"),
  integer("storage_refused",
          "Messages that were not stored because of the share"),
  text("missing", "The nodes that did not answer").many(),
};

constexpr api_outcome no_tenant{404, "The tenant does not exist"};
constexpr api_outcome listed[] = {
  {200, "The names, sorted; a tenant sees only its own",
   text({}, "The name of a tenant").many()}};
constexpr api_outcome created[] = {
  {204, "The tenant was created, without limits"},
  {400, "The name is invalid or taken"},
  {409, "The deletion of an earlier tenant with this name is not complete"}};
constexpr api_outcome deleted[] = {
  {204, "The tenant is gone, with its sessions, messages, users and keys"},
  no_tenant,
  {503, "The deletion is not complete; repeat the request"}};
constexpr api_outcome config_shown[] = {
  {200, "The limits of the tenant", tenant_config}, no_tenant};
constexpr api_outcome counted[] = {
  {200, "The number of sessions", object(count_fields)}, no_tenant};
constexpr api_outcome metrics_shown[] = {
  {200, "The totals of all nodes, each since its start", object(metric_fields)},
  no_tenant};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/mt/managed_ns_list",
   .summary = "List the tenants",
   .access = api_access::read,
   .answer = &list_names,
   .parameters = list_parameters,
   .outcomes = listed,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/mt/ns/{ns}",
   .summary = "Create a tenant",
   .access = api_access::change,
   .answer = &create,
   .parameters = name_parameter,
   .outcomes = created,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/mt/ns/{ns}",
   .summary = "Delete a tenant and everything that belongs to it",
   .access = api_access::change,
   .answer = &remove,
   .parameters = name_parameter,
   .outcomes = deleted},
  {.method = api_method::get,
   .path = "/mt/ns/{ns}/config",
   .summary = "Show the limits of a tenant",
   .access = api_access::read,
   .answer = &show_config,
   .parameters = name_parameter,
   .outcomes = config_shown,
   .tenants = api_tenancy::by_name,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::put,
   .path = "/mt/ns/{ns}/config",
   .summary = "Change the given limits of a tenant",
   .access = api_access::change,
   .answer = &change_config,
   .parameters = name_parameter,
   .outcomes = config_shown,
   .body = &tenant_config,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/mt/ns/{ns}/client_count",
   .summary = "Count the sessions of a tenant",
   .access = api_access::read,
   .answer = &count_clients,
   .parameters = name_parameter,
   .outcomes = counted,
   .tenants = api_tenancy::by_name,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/mt/ns/{ns}/metrics",
   .summary = "Show the statistics of a tenant",
   .access = api_access::read,
   .answer = &show_metrics,
   .parameters = name_parameter,
   .outcomes = metrics_shown,
   .tenants = api_tenancy::by_name,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
};

} // namespace tenant_routes
} // namespace

std::span<const api_call> tenant_calls() { return tenant_routes::calls; }

} // namespace troupe::admin
