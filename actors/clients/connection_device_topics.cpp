// Access to the topics below `$aws/things/`. The decisions are those of
// actors/devices/topic_access.hpp; this file asks the registry and the ACL.

#include "actors/clients/connection.hpp"
#include "actors/clients/inside_door.hpp"
#include "actors/clients/session.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "devices/topics.hpp"

namespace troupe::actors {

bool connection::concerns_devices(std::string_view topic) const noexcept {
  return topic.starts_with(devices::things_prefix)
         && (here().shared().has_devices.load(std::memory_order_relaxed)
             || current_account().device_login != 0);
}

topic_user connection::as_topic_user() const {
  const auto& client = current_account();
  return {identity().client_id, client.tenant, client.device_login != 0};
}

bool connection::needs_no_rule() const noexcept {
  return current_account().superuser || is_inside(scope_);
}

bool connection::has_rule_at_once(auth::request what) {
  what.needs_rule = true;
  return asks_rules()
         && ask_chain(what, if_late::do_not_ask).what == auth::decision::allow;
}

permissions& connection::ensure_permissions() {
  if (!permissions_)
    permissions_ = std::make_unique<permissions>(here().access_cache());
  return *permissions_;
}

// ---- lookups ---------------------------------------------------------------

const device_registration*
connection::registration_for(std::string_view topic) const {
  const auto* known = permissions_ ? permissions_->known() : nullptr;
  return known != nullptr
           ? known->find(devices::parse_topic(topic).device, here().now())
           : nullptr;
}

void connection::look_up_device(std::string_view topic) {
  const auto name = devices::parse_topic(topic).device;
  if (!ensure_permissions().ensure_known().begin_lookup(name))
    return;
  find_device(here().shared(), name,
              [on = &here(), self = self_,
               asked = std::string{name}](const device_lookup& found) {
                std::optional<device_registration> registration;
                if (found)
                  registration = registration_of(*found);
                on->post([on, self, asked, registration] {
                  if (auto* to = on->clients().connection_of(self))
                    to->guarded([&] { to->on_looked_up(asked, registration); });
                });
              });
}

void connection::remember_device(std::string_view name,
                                 const device_registration& registration) {
  auto& known = ensure_permissions().ensure_known();
  known.store(name, registration, here().now());
  if (!registration.gateway.empty()
      && registration.gateway == identity().client_id)
    known.has_found_own = true;
}

void connection::on_looked_up(
  const std::string& name,
  const std::optional<device_registration>& registration) {
  if (fd_ < 0)
    return;
  if (!registration) {
    // The packet is not acknowledged, so the client sends it again.
    const std::string cause =
      "the shard of the device " + name + " did not answer; try again later";
    ended_by_failure_ = true;
    if (login_)
      carry_out(login::refusal{protocol::reason_code::server_unavailable, cause,
                               cause});
    else
      close(protocol::reason_code::server_busy, cause);
    return;
  }
  remember_device(name, *registration);
  const bool packet_waited = permissions_->device_found(name);
  if (session_ != nullptr)
    session_->acl_answered();
  if (packet_waited && fd_ >= 0)
    go_on_after_answer();
}

// ---- PUBLISH and SUBSCRIBE -------------------------------------------------

auth::decision connection::may_with(topic_right right, auth::request what) {
  auto answer = auth::decision::deny;
  switch (right) {
  case topic_right::unchanged:
  case topic_right::needs_acl:
    return may(what, if_late::hold_packet);
  case topic_right::needs_lookup:
    look_up_device(what.topic);
    permissions_->hold(what, here().now());
    arm_timer();
    return auth::decision::later;
  case topic_right::needs_rule:
    if (needs_no_rule())
      return auth::decision::allow;
    what.needs_rule = true;
    if (asks_rules())
      return may(what, if_late::hold_packet);
    break;
  case topic_right::granted:
    answer = auth::decision::allow;
    break;
  case topic_right::denied:
    break;
  }
  note_decision(what, answer, "devices");
  return answer;
}

auth::decision connection::may_publish_for_device(const auth::request& what,
                                                  bool may_request,
                                                  device_publication& how) {
  const auto user = as_topic_user();
  // The HTTP API has routes for shadows, with rights of their own.
  const auto right =
    right_to_publish(user, what.topic, may_request && !is_inside(scope_),
                     registration_for(what.topic));
  const bool is_request = devices::parse_topic(what.topic).is_request();
  // The shard checks a request anyway, so a gateway need not wait for a lookup
  // of each of its devices.
  if (right == topic_right::needs_lookup && user.is_device && is_request
      && may_request && !rules_may_wait()) {
    const bool has_rule = has_rule_at_once(what);
    if (has_rule || ensure_permissions().ensure_known().has_found_own) {
      how = {true, true, has_rule};
      return auth::decision::allow;
    }
  }
  const auto answer = may_with(right, what);
  if (right == topic_right::unchanged)
    return answer;
  if (answer == auth::decision::deny)
    here().shared().devices->count(devices::counter::requests_denied);
  if (answer == auth::decision::allow)
    how = {true, is_request, right == topic_right::needs_rule};
  return answer;
}

auth::decision connection::may_subscribe_to_device(const auth::request& what) {
  return may_with(right_to_subscribe(as_topic_user(), what.topic,
                                     registration_for(what.topic)),
                  what);
}

bool connection::names_visible_device(std::string_view filter) const {
  if (!concerns_devices(filter))
    return false;
  const auto right =
    right_to_subscribe(as_topic_user(), filter, registration_for(filter));
  return right == topic_right::granted || right == topic_right::needs_rule;
}

bool connection::is_checked_on_delivery(
  std::string_view filter) const noexcept {
  return current_account().device_login != 0
         && filter.starts_with(devices::things_prefix);
}

// ---- delivery --------------------------------------------------------------

auth::decision connection::may_receive(const protocol::message& message,
                                       protocol::qos qos) {
  const auto topic = message.topic();
  const auto right = right_to_receive(
    as_topic_user(), topic, protocol::decode_origin(message.origin()),
    mount_size_ != 0 && prefix_of(topic) == 0, registration_for(topic));
  if (right == topic_right::unchanged)
    return auth::decision::ignore;
  if (right == topic_right::granted)
    return auth::decision::allow;
  if (right == topic_right::denied)
    return auth::decision::deny;
  // The message stays with the session, whose next connection decides.
  if (session_ == nullptr || fd_ < 0)
    return auth::decision::later;
  if (right == topic_right::needs_rule)
    return has_rule_to_receive(topic, qos);
  look_up_device(topic);
  return auth::decision::later;
}

auth::decision connection::has_rule_to_receive(std::string_view topic,
                                               protocol::qos qos) {
  if (needs_no_rule())
    return auth::decision::allow;
  if (!asks_rules())
    return auth::decision::deny;
  auth::request what{auth::action::subscribe, topic, qos};
  what.needs_rule = true;
  if (!rules_may_wait() && has_rule_at_once(what))
    return auth::decision::allow;
  // A rule may allow a filter and not each topic in it, and a back end should
  // not get one request for each device.
  auto answer = auth::decision::deny;
  session_->any_subscription(
    topic, [&](std::string_view filter, protocol::qos granted) {
      what.topic = filter;
      what.qos = granted;
      answer = may_deliver(what);
      return answer != auth::decision::deny;
    });
  return answer;
}

} // namespace troupe::actors
