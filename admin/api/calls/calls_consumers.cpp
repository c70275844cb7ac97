// Consuming from durable shared groups without an MQTT client.

#include "actors/node.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/tenants/group_names.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/api_services.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/group_consumers.hpp"
#include "admin/api/lease_id.hpp"
#include "admin/api/tenant_topics.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <map>

namespace troupe::admin {

namespace json = boost::json;
using protocol::subscription_filter;

namespace {
namespace consumers_routes {

constexpr api_field fetch_fields[] = {
  text("topic", "The group's topic filter").must(),
  integer("limit", "The maximum number of messages; 100 by default")
    .in(1, 1'000),
  integer("wait", "Seconds to wait for the first message; 0 by default")
    .in(0, 60),
  integer("lease", "Seconds until unacknowledged messages are delivered to "
                   "other consumers; 30 by default")
    .in(1, 3'600),
  integer(
    "max_deliveries",
    "A message that is not acknowledged in this many deliveries becomes a dead "
    "letter; 0 means no limit. The default is http.consumer_max_deliveries")
    .in(0, 1'000'000),
};
constexpr api_field fetch = object(fetch_fields);
constexpr api_field id_list_fields[] = {
  text("ids", "The ids of fetched messages").must().many(),
};
constexpr api_field id_list = object(id_list_fields);
constexpr api_field extend_fields[] = {
  text("ids", "The ids of fetched messages").must().many(),
  integer("lease", "The new duration of the lease, in seconds from now")
    .must()
    .in(1, 3'600),
};
constexpr api_field extension = object(extend_fields);

constexpr api_field message_fields[] = {
  text(
    "id",
    "The id for acknowledging or returning the message, or extending its lease")
    .must(),
  text("topic", "The topic that the message was published to").must(),
  text("payload", "The payload, encoded as payload_encoding says").must(),
  text("payload_encoding", "plain or base64").must(),
  integer("qos", "The QoS that the message was received with").must(),
  boolean("retain", "The RETAIN flag of the message").must(),
  integer(
    "delivery_count",
    "1 at the first delivery, and one more after each return or expired lease")
    .must(),
  any("properties", "The MQTT 5 properties of the message, if it has any"),
};
constexpr api_field messages_fields[] = {
  object("data", "Messages, the oldest first", message_fields).must().many(),
};
constexpr api_field unknown_fields[] = {
  text("unknown",
       "The ids whose lease has ended, or that belong to another group")
    .must()
    .many(),
};

std::chrono::milliseconds seconds_in(const json::object& from, const char* name,
                                     std::int64_t otherwise) {
  const auto* x = from.if_contains(name);
  return std::chrono::seconds{x == nullptr ? otherwise : x->as_int64()};
}

api_result unknown(const std::vector<std::string>& ids) {
  return json::value(json::object{{"unknown", json::value_from(ids)}});
}

/// The name of the group as the broker knows it.
std::string share_name_of(const api_request& request) {
  return actors::tenant_group_prefix(request.who.tenant)
         + request.parameter("group");
}

group_consumers::group group_of(api_server& api, const api_request& request) {
  const auto& tenant = request.who.tenant;
  auto filter = server::text_in(request.body.as_object(), "topic");
  if (!is_own_device_topic(request.own_devices, filter))
    filter = mounted_topic(request.who, filter);
  return {share_name_of(request), std::move(filter), tenant,
          api.node().shared().tenants.incarnation(tenant)};
}

bool is_valid_group(const std::string& name, const std::string& filter) {
  const auto text = "$share/" + name + '/' + filter;
  const auto parsed = protocol::parse_subscription_filter(text);
  return parsed && parsed.value().what == subscription_filter::kind::shared
         && parsed.value().share_name == name;
}

std::optional<api_result> find_fetched_device(api_server& api,
                                              api_request& request) {
  const auto found = find_own_devices(
    api.node(), request, {server::text_in(request.body.as_object(), "topic")});
  if (!found)
    return to_api(found.error());
  return std::nullopt;
}

/// Each group costs all nodes memory, and may get a queue of dead letters.
base::result<void> check_group_count(api_server& api,
                                     const group_consumers::group& wanted) {
  constexpr std::size_t tenant_groups_max = 100;
  if (wanted.tenant.empty())
    return {};
  const auto groups = actors::find_groups(api.node().shared());
  if (!groups)
    return groups.error();
  const auto prefix = actors::tenant_group_prefix(wanted.tenant);
  std::size_t declared = 0;
  for (const auto& one : *groups) {
    if (!one.declared || !one.name.share_name.starts_with(prefix))
      continue;
    if (one.name.share_name == wanted.name && one.name.filter == wanted.filter)
      return {};
    ++declared;
  }
  if (declared < tenant_groups_max)
    return {};
  return base::error{base::error_kind::exhausted,
                     "a tenant can have " + std::to_string(tenant_groups_max)
                       + " declared groups; fetch from one that exists, or ask "
                         "the head office to delete one"};
}

/// Messages are kept for the group from now on, whoever is there.
std::optional<api_result> create_group(api_server& api, api_request& request) {
  const auto group = group_of(api, request);
  if (const auto allowed = check_group_count(api, group); !allowed)
    return to_api(allowed.error());
  const auto declared =
    api.run(request, ops::declare_group{group.name, group.filter});
  if (!declared)
    return to_api(declared.error());
  return std::nullopt;
}

api_result invalid_group() {
  return api_result::failure(400, "BAD_REQUEST",
                             "the group name must not contain /, + or #, and "
                             "topic has to be a topic filter such as orders/#");
}

api_result declare_shared_group(api_server& api, const api_request& request) {
  const auto& name = request.parameter("group");
  const auto filter = server::text_in(request.body.as_object(), "topic");
  if (!is_valid_group(name, filter) || filter.starts_with("$share/"))
    return invalid_group();
  return no_content(api.run(request, ops::declare_group{name, filter}));
}

api_result delete_shared_group(api_server& api, const api_request& request) {
  const auto& name = request.parameter("group");
  const auto& filter = request.parameter("topic");
  if (!is_valid_group(name, filter))
    return invalid_group();
  const auto deleted = api.run(request, ops::undeclare_group{name, filter});
  if (deleted)
    if (const auto* was = deleted->as_object().if_contains("was_declared");
        was != nullptr && !was->as_bool())
      return api_result::failure(
        404, "NOT_FOUND",
        "no group with this name and topic is declared; in a URL, write # as "
        "%23 and + as %2B");
  return no_content(deleted);
}

void fetch_from_group(api_server& api, api_request&& request,
                      const group_consumers::order& order,
                      const http_reply& to) {
  const auto group = group_of(api, request);
  if (api.consumers().knows(group))
    return api.consumers().fetch(group, order, to);
  api.after(create_group, std::move(request), to,
            [&api, group, order, to](api_request&&) {
              api.consumers().fetch(group, order, to);
            });
}

void fetch_messages(api_server& api, api_request&& request,
                    const http_reply& to) {
  const auto& body = request.body.as_object();
  const auto topic = server::text_in(body, "topic");
  const auto group = group_of(api, request);
  if (!is_valid_group(request.parameter("group"), topic)
      || !is_valid_group(group.name, group.filter))
    return to(to_http(invalid_group()));
  // The group would store the messages of all tenants, and could fill their
  // share of the disk.
  if (!group.tenant.empty() && !filter_of_all_devices(topic).empty())
    return to(to_http(api_result::failure(
      400, "BAD_REQUEST",
      "a tenant's group cannot have a wildcard for the name of the device; "
      "name one device, as in $aws/things/atm-7/#, or follow all of them with "
      "GET /messages/stream")));
  group_consumers::order order;
  order.patience = seconds_in(body, "wait", 0);
  order.lease = seconds_in(body, "lease", 30);
  if (const auto* most = body.if_contains("limit"))
    order.most = static_cast<std::size_t>(most->as_int64());
  if (const auto* most = body.if_contains("max_deliveries"))
    order.max_deliveries = static_cast<std::uint32_t>(most->as_int64());
  if (group.tenant.empty() || !may_name_device(api.node(), topic))
    return fetch_from_group(api, std::move(request), order, to);
  api.after(find_fetched_device, std::move(request), to,
            [&api, order, to](api_request&& found) {
              fetch_from_group(api, std::move(found), order, to);
            });
}

/// Another node may have leased the messages that this one has not. The ids of
/// other groups are in `foreign`, and are only reported as unknown.
std::optional<api_result> settle_elsewhere(api_server& api,
                                           api_request& request) {
  ops::settle_leases rest;
  field_codec::decode_fields(request.body.at("rest").as_object(), rest);
  const auto all = ask_all(api, request, rest);
  if (all.failure)
    return to_api(*all.failure);
  std::map<std::string, std::size_t> missing;
  for (const auto& part : all.rows)
    for (const auto& id : part.at("unknown").as_array())
      ++missing[std::string{id.as_string()}];
  std::vector<std::string> nowhere;
  for (const auto& [id, nodes] : missing)
    if (nodes == all.rows.size())
      nowhere.push_back(id);
  if (!nowhere.empty() && !all.inconclusive.empty())
    return to_api(absent_from(all, {}));
  for (const auto& id : request.body.at("foreign").as_array())
    nowhere.emplace_back(id.as_string());
  return unknown(nowhere);
}

void settle(api_server& api, api_request&& request, ops::settle_leases&& x,
            const http_reply& to) {
  const auto tag = lease_group_tag(share_name_of(request));
  auto foreign = x.ids;
  std::erase_if(foreign, [&](const auto& id) { return id.ends_with(tag); });
  std::erase_if(x.ids, [&](const auto& id) { return !id.ends_with(tag); });
  x.ids = settle_here(api.consumers(), x);
  if (x.ids.empty() || !api.node().shared().clustered()) {
    x.ids.insert(x.ids.end(), foreign.begin(), foreign.end());
    to(to_http(unknown(x.ids)));
    return;
  }
  request.body = json::object{{"rest", field_codec::encode_fields(x)},
                              {"foreign", field_codec::encode(foreign)}};
  api.after(settle_elsewhere, std::move(request), to, [](api_request&&) {});
}

void acknowledge(api_server& api, api_request&& request, const http_reply& to) {
  ops::settle_leases x{server::texts_in(request.body.as_object(), "ids")};
  settle(api, std::move(request), std::move(x), to);
}

void give_back(api_server& api, api_request&& request, const http_reply& to) {
  ops::settle_leases x{server::texts_in(request.body.as_object(), "ids"), true};
  settle(api, std::move(request), std::move(x), to);
}

void keep_longer(api_server& api, api_request&& request, const http_reply& to) {
  const auto& body = request.body.as_object();
  ops::settle_leases x{server::texts_in(body, "ids"), false,
                       body.at("lease").as_int64()};
  settle(api, std::move(request), std::move(x), to);
}

constexpr api_outcome fetched[] = {
  {200,
   "The messages are leased until they are acknowledged or returned, or until "
   "the lease expires",
   object(messages_fields)},
  {400, "The group name or the topic filter is invalid"}};
constexpr api_outcome settled[] = {
  {200,
   "The request was applied to all messages except those listed as unknown",
   object(unknown_fields)}};

constexpr auto filter_only = std::span{fetch_fields}.first(1);
constexpr api_field declaration = object(filter_only);
constexpr api_outcome declared_outcomes[] = {
  {204, "The group's messages are kept even while it has no members"},
  fetched[1]};
constexpr api_outcome deleted_outcomes[] = {
  {204, "The group is not declared any more. Unless it has members, its "
        "messages are deleted"},
  {404, "No such group is declared"},
  fetched[1]};

constexpr api_call calls[] = {
  {.method = api_method::post,
   .path = "/groups/{group}",
   .summary = "Declare a shared group",
   .access = api_access::change,
   .answer = &declare_shared_group,
   .outcomes = declared_outcomes,
   .body = &declaration},
  {.method = api_method::del,
   .path = "/groups/{group}",
   .summary = "Delete a declared shared group",
   .access = api_access::change,
   .answer = &delete_shared_group,
   .parameters = filter_only,
   .outcomes = deleted_outcomes},
  {.method = api_method::post,
   .path = "/groups/{group}/fetch",
   .summary = "Fetch messages of a shared group, and create the group if it "
              "does not exist",
   .access = api_access::consume,
   .answer = &fetch_messages,
   .outcomes = fetched,
   .body = &fetch,
   .tenants = api_tenancy::by_topic,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/groups/{group}/ack",
   .summary = "Acknowledge messages, so that they are not delivered again",
   .access = api_access::consume,
   .answer = &acknowledge,
   .outcomes = settled,
   .body = &id_list,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/groups/{group}/return",
   .summary =
     "Return messages, so that another member of the group receives them",
   .access = api_access::consume,
   .answer = &give_back,
   .outcomes = settled,
   .body = &id_list,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/groups/{group}/extend",
   .summary = "Extend the lease of messages",
   .access = api_access::consume,
   .answer = &keep_longer,
   .outcomes = settled,
   .body = &extension,
   .tenants = api_tenancy::by_owner,
   .strictness = api_strictness::lenient},
};

} // namespace consumers_routes
} // namespace

std::span<const api_call> consumer_calls() { return consumers_routes::calls; }

} // namespace troupe::admin
