#include "admin/move/list_survey.hpp"

#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "admin/move/arrivals.hpp"
#include "admin/move/session_users.hpp"
#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"

#include <utility>

namespace troupe::admin::move {

namespace {
namespace surveying {

namespace json = boost::json;
using ops::in_quotes;
using server::text_in;

/// The tenant of each client that is a registered device.
std::map<std::string, std::string> registered_of(const handover& batch,
                                                 const clients& all) {
  std::vector<std::string> names;
  for (const auto* client : all)
    if (devices::is_device_name(client->id))
      names.push_back(client->id);
  std::map<std::string, std::string> tenants;
  for (auto& device : demand(
         actors::device_store{batch.context().node.shared()}.find_all(names)))
    if (device)
      tenants[device->name] = device->settings.tenant;
  return tenants;
}

/// A client that was not checked must not reach a hand-over.
void demand_answers(const clients& all) {
  for (const auto* client : all)
    if (client->result == moved_client::outcome::failed)
      throw net::drivers::unavailable("the client " + in_quotes(client->id)
                                      + " was not checked: " + client->error);
}

/// @param registered  null unless the client is a registered device
base::result<void> check_tenant(const handover& batch, const arrivals& here,
                                const moved_client& client,
                                const std::string* registered) {
  const auto& expected = batch.tenant();
  const auto refusal = [&](const std::string& why) {
    return ops::invalid("the client " + in_quotes(client.id) + why);
  };
  std::vector<std::string> tenants;
  if (client.is_here())
    tenants.push_back(client.tenant);
  if (registered != nullptr)
    tenants.push_back(*registered);
  auto owner = client.there && !client.is_here() ? owner_there(batch, client)
                                                 : json::object{};
  if (owner.contains("tenant"))
    tenants.push_back(text_in(owner, "tenant"));
  if (owner.contains("mountpoint")) {
    owner["clientid"] = client.id;
    const auto who = facts_of(owner);
    auto tenant = here.tenant_of_mountpoint(who);
    if (tenant.empty())
      tenant = !expected.empty()       ? expected
               : registered != nullptr ? *registered
                                       : here.tenant_of_account(who);
    if (const auto why = here.objection(who, tenant); !why.empty())
      return refusal(" cannot move, because " + why);
    tenants.push_back(tenant);
  }
  const auto named = [](const std::string& tenant) {
    return tenant.empty() ? "no tenant" : "the tenant " + in_quotes(tenant);
  };
  for (const auto& tenant : tenants)
    if (tenant != expected)
      return refusal(" belongs to " + named(tenant) + ", but the list is for "
                     + named(expected)
                     + "; make a list for each tenant, and name that with "
                       "--namespace");
  return {};
}

/// A client may have changed its subscriptions if it has connected since an
/// earlier run has checked them. So may a `take` that was interrupted.
base::result<void> renew_subscriptions(handover& batch,
                                       const client_batch& list) {
  clients unchecked;
  clients outdated;
  for (auto* client : list.all) {
    const auto* entry = list.listed.if_contains(client->id);
    const auto* checked = entry != nullptr
                            ? entry->as_object().if_contains("connected_at")
                            : nullptr;
    if (!client->there)
      client->subscriptions.clear();
    else if (checked == nullptr)
      unchecked.push_back(client);
    else if (checked->as_string() != text_in(*client->there, "connected_at")
             || client->is_here())
      outdated.push_back(unchecked.emplace_back(client));
  }
  batch.each(outdated, [&](moved_client& client, handover::worker& with) {
    client.set_subscriptions(demand(with.api.subscriptions(client.id)));
  });
  demand_answers(outdated);
  listed_filters filters{batch.api(), batch.groups()};
  for (auto* client : unchecked) {
    std::erase_if(client->subscriptions, [&](const auto& one) {
      return is_marker_topic(batch.link(), one.filter);
    });
    for (const auto& one : client->subscriptions)
      filters.note_group(one.filter);
  }
  for (auto* client : unchecked) {
    client->resolve_subscriptions(filters);
    if (!client->error.empty())
      return ops::invalid("the client " + in_quotes(client->id)
                          + " cannot move: " + client->error);
  }
  return {};
}

json::object entry_of(const handover& batch, const moved_client& client,
                      bool takes) {
  json::object entry{{"here", client.is_here()},
                     {"there", client.there.has_value()}};
  auto& rows = entry["subscriptions"].emplace_array();
  for (const auto& one : client.subscriptions)
    rows.push_back(json::object{{"topic", one.filter},
                                {"qos", std::to_underlying(one.qos)}});
  for (const auto& one : client.subscriptions)
    if (takes && !is_linked(batch.link().topics, one.filter))
      entry["unlinked"] = one.filter;
  entry["connected_at"] =
    client.there ? text_in(*client.there, "connected_at") : "";
  entry["error"] =
    (takes ? obstacle_to_take : obstacle_to_return)(batch, client);
  return entry;
}

} // namespace surveying
} // namespace

client_batch::client_batch(const std::vector<std::string>& ids,
                           const std::string& text)
  : listed(boost::json::parse(text.empty() ? "{}" : text).as_object()) {
  for (const auto& id : ids)
    if (const auto [at, is_new] = by_id.try_emplace(id); is_new) {
      at->second.id = id;
      all.push_back(&at->second);
      if (const auto* entry = listed.if_contains(id))
        at->second.set_subscriptions(entry->at("subscriptions").as_array());
    }
}

base::result<boost::json::object>
survey(handover& batch, const client_batch& list, std::string_view action) {
  using namespace surveying;
  locate(batch.context(), list.all);
  const bool counts = action == "count";
  batch.each(
    open_of(list.all, [&](const auto& x) { return !counts || !x.is_here(); }),
    [](moved_client& client, handover::worker& with) {
      client.there = demand(with.api.client(client.id));
    });
  demand_answers(list.all);
  const arrivals here{batch.context()};
  const auto registered = registered_of(batch, list.all);
  for (const auto* client : counts ? clients{} : list.all) {
    const auto device = registered.find(client->id);
    if (const auto fits =
          check_tenant(batch, here, *client,
                       device == registered.end() ? nullptr : &device->second);
        !fits)
      return fits.error();
  }
  if (action == "take")
    if (const auto renewed = renew_subscriptions(batch, list); !renewed)
      return renewed.error();
  json::object reply;
  for (const auto* client : list.all) {
    auto entry = entry_of(batch, *client, action == "take");
    entry["known"] = client->is_here() || client->there
                     || registered.contains(client->id)
                     || here.has_account(client->id);
    reply[client->id] = std::move(entry);
  }
  return reply;
}

} // namespace troupe::admin::move
