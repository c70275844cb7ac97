// Access to the topics below `$aws/things/`. The decisions are those of
// actors/devices/topic_access.hpp; this file asks the registry and the ACL.

#include "actors/clients/access/client_access.hpp"
#include "actors/clients/client_events.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "devices/topics.hpp"

namespace troupe::actors {

namespace {

topic_user topic_user_of(const client_view& client) {
  if (const auto tenant = tenant_served_by(client.listener, client.client_id);
      !tenant.empty())
    return {client.client_id, tenant};
  return {client.client_id, client.account.tenant,
          client.account.device_login != 0};
}

/// Whether the client counts as having an explicit rule for every topic.
bool needs_no_rule(const client_view& client) noexcept {
  return client.account.superuser || is_inside(client.listener);
}

} // namespace

bool client_access::concerns_devices(const client_view& client,
                                     std::string_view topic) noexcept {
  return topic.starts_with(devices::things_prefix)
         && (client.on.shared().has_devices.load(std::memory_order_relaxed)
             || client.account.device_login != 0);
}

bool client_access::has_rule_at_once(const client_view& client,
                                     auth::request what) {
  what.needs_rule = true;
  return client.asks_rules
         && ask_chain(client, what, if_late::do_not_ask).what
              == auth::decision::allow;
}

// ---- lookups ---------------------------------------------------------------

const device_registration*
client_access::registration_for(const client_view& client,
                                std::string_view topic) const {
  const auto* known = permissions_ ? permissions_->known() : nullptr;
  return known != nullptr
           ? known->find(devices::parse_topic(topic).device, client.on.now())
           : nullptr;
}

void client_access::look_up_device(const client_view& client,
                                   std::string_view topic) {
  const auto name = devices::parse_topic(topic).device;
  if (!ensure_permissions(client.on).ensure_known().begin_lookup(name))
    return;
  find_device(client.on.shared(), name,
              [on = &client.on, self = client.self,
               asked = std::string{name}](const device_lookup& found) {
                auto answer = std::make_shared<device_answer>();
                answer->name = asked;
                if (found)
                  answer->registration = registration_of(*found);
                on->post([on, self, answer] {
                  on->clients().send(self, device_answer_ptr{answer});
                });
              });
}

void client_access::remember_device(const client_view& client,
                                    std::string_view name,
                                    const device_registration& registration) {
  auto& known = ensure_permissions(client.on).ensure_known();
  known.store(name, registration, client.on.now());
  if (!registration.gateway.empty() && registration.gateway == client.client_id)
    known.has_found_own = true;
}

bool client_access::device_found(const client_view& client,
                                 std::string_view name,
                                 const device_registration& registration) {
  remember_device(client, name, registration);
  return permissions_->device_found(name);
}

// ---- PUBLISH and SUBSCRIBE -------------------------------------------------

auth::decision client_access::may_with(const client_view& client,
                                       topic_right right, auth::request what) {
  auto answer = auth::decision::deny;
  switch (right) {
  case topic_right::unchanged:
  case topic_right::needs_acl:
    return may(client, what, if_late::hold_packet);
  case topic_right::needs_lookup:
    look_up_device(client, what.topic);
    permissions_->hold(what, client.on.now());
    return auth::decision::later;
  case topic_right::needs_rule:
    if (needs_no_rule(client))
      return auth::decision::allow;
    what.needs_rule = true;
    if (client.asks_rules)
      return may(client, what, if_late::hold_packet);
    break;
  case topic_right::granted:
    answer = auth::decision::allow;
    break;
  case topic_right::denied:
    break;
  }
  client_events::authorized(client, what, answer, "devices");
  return answer;
}

auth::decision client_access::may_publish_for_device(const client_view& client,
                                                     const auth::request& what,
                                                     bool may_request,
                                                     device_publication& how) {
  const auto user = topic_user_of(client);
  // The HTTP API has routes for shadows, with rights of their own.
  const auto right = right_to_publish(
    user, what.topic, may_request && !is_inside(client.listener),
    registration_for(client, what.topic));
  const bool is_request = devices::parse_topic(what.topic).is_request();
  // The shard checks a request anyway, so a gateway need not wait for a lookup
  // of each of its devices.
  if (right == topic_right::needs_lookup && user.is_device && is_request
      && may_request && !client.on.access().may_answer_late()) {
    const bool has_rule = has_rule_at_once(client, what);
    if (has_rule
        || ensure_permissions(client.on).ensure_known().has_found_own) {
      how = {true, true, has_rule};
      return auth::decision::allow;
    }
  }
  const auto answer = may_with(client, right, what);
  if (right == topic_right::unchanged)
    return answer;
  if (answer == auth::decision::deny)
    client.on.shared().devices->count(devices::counter::requests_denied);
  if (answer == auth::decision::allow)
    how = {true, is_request, right == topic_right::needs_rule};
  return answer;
}

auth::decision
client_access::may_subscribe_to_device(const client_view& client,
                                       const auth::request& what) {
  return may_with(client,
                  right_to_subscribe(topic_user_of(client), what.topic,
                                     registration_for(client, what.topic)),
                  what);
}

bool client_access::names_visible_device(const client_view& client,
                                         std::string_view filter) const {
  if (!concerns_devices(client, filter))
    return false;
  const auto right = right_to_subscribe(topic_user_of(client), filter,
                                        registration_for(client, filter));
  return right == topic_right::granted || right == topic_right::needs_rule;
}

// ---- delivery --------------------------------------------------------------

auth::decision client_access::may_receive(const client_view& client,
                                          const protocol::message& message,
                                          protocol::qos qos,
                                          const session* subscriber) {
  const auto topic = message.topic();
  const auto user = topic_user_of(client);
  const auto right = right_to_receive(
    user, topic, protocol::decode_origin(message.origin()),
    !user.tenant.empty() || client.account.mount.is_bypassed_by(topic),
    registration_for(client, topic));
  if (right == topic_right::unchanged)
    return auth::decision::ignore;
  if (right == topic_right::granted)
    return auth::decision::allow;
  if (right == topic_right::denied)
    return auth::decision::deny;
  // The message stays with the session, whose next connection decides.
  if (subscriber == nullptr)
    return auth::decision::later;
  if (right == topic_right::needs_rule)
    return has_rule_to_receive(client, *subscriber, topic, qos);
  look_up_device(client, topic);
  return auth::decision::later;
}

auth::decision client_access::has_rule_to_receive(const client_view& client,
                                                  const session& subscriber,
                                                  std::string_view topic,
                                                  protocol::qos qos) {
  if (needs_no_rule(client))
    return auth::decision::allow;
  if (!client.asks_rules)
    return auth::decision::deny;
  auth::request what{auth::action::subscribe, topic, qos};
  what.needs_rule = true;
  if (!client.on.access().may_answer_late() && has_rule_at_once(client, what))
    return auth::decision::allow;
  // A rule may allow a filter and not each topic in it, and a back end should
  // not get one request for each device.
  auto answer = auth::decision::deny;
  subscriber.filters().any_matching(
    topic, [&](std::string_view filter, protocol::qos granted) {
      what.topic = filter;
      what.qos = granted;
      answer = may_deliver(client, what);
      return answer != auth::decision::deny;
    });
  return answer;
}

} // namespace troupe::actors
