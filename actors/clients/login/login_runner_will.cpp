// Takes a client's Will through the ACL, the hooks and the validations.

#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/access/response_topics.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/events/client_hooks.hpp"
#include "actors/clients/events/client_origins.hpp"
#include "actors/clients/login/login_runner.hpp"
#include "devices/requests.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/requested_will.hpp"
#include "protocol/topic.hpp"

namespace troupe::actors {

using protocol::reason_code;

namespace {

/// Marks a Will, so that its shard passes it on as a shadow or job request.
protocol::message_ptr will_as_request(const protocol::message& will,
                                      bool has_rule) {
  using right = protocol::origin::request_right;
  auto from = protocol::decode_origin(will.origin());
  from.will_request = has_rule ? right::by_rule : right::as_device;
  const auto origin = protocol::encode_origin(from);
  auto made = will.parts();
  made.payload = devices::request_payload(made.payload);
  made.origin = origin;
  return protocol::message::make(made);
}

/// Gives an allowed Will the topic of a rewrite rule. It records the old one,
/// for the check when the Will is due.
base::result<void> rewrite_will(const connection& client,
                                const client_account& account,
                                const auth::request& allowed,
                                protocol::message_ptr& will,
                                device_publication& how) {
  const auto* const rules = rewrites_of(client.scope());
  if (rules == nullptr)
    return {};
  auto& on = client.here();
  const auto made = rules->of_publication(
    will->topic(), {client.identity(), account.tenant, &on.shared().tenants});
  if (!made)
    return made.error();
  if (made->topic.empty())
    return {};
  const auto& limits = client.limits();
  protocol::publish_packet as;
  as.topic = made->topic;
  if (protocol::check_publish(
        as, {2, true, limits.delayed_enable, limits.max_topic_levels}, true)
        .reason
      != reason_code::success)
    return base::error{base::error_kind::invalid,
                       "the rewritten topic exceeds mqtt.max_topic_levels, or "
                       "needs delayed.enable"};
  auto parts = will->parts();
  parts.topic = made->topic;
  how.is_unmounted = made->is_unmounted;
  will = protocol::with_requested_will(
    *with_origin(on, *protocol::message::make(parts), client, account.tenant),
    {allowed.topic, allowed.qos});
  return {};
}

/// Runs the schema validations of the topic that the Will is going to have.
/// @param mount  null if the topic gets no mountpoint.
std::optional<validation_refusal>
check_will_payload(client_reactor& on, const client_link& who,
                   const protocol::message& will, const topic_mount* mount) {
  auto topic = without_delay(will.topic());
  std::string mounted;
  if (mount != nullptr && !mount->empty()) {
    mounted = mount->prepend(topic);
    topic = mounted;
  }
  // The login refuses a topic that is too long.
  if (topic.size() > mounted_topic_max || !on.validates(topic))
    return std::nullopt;
  return validate_will(on, who, will, topic);
}

} // namespace

login_runner::progress login_runner::carry_out(const login::will_question& x) {
  device_publication device;
  auto& will = login_.said().will->message;
  const auto answer =
    access_.may_leave_will(client_.view(), x.what, will->topic(), device);
  if (answer == auth::decision::later)
    return awaits_answer{}; // `access_answered` comes back here
  if (auth::is_failure(answer))
    return carry_out(login::authorization_failed(answer));
  if (answer == auth::decision::ignore) {
    count(here().numbers().authorization_denied_publish);
    client_.view().log(log_level::info, "will.denied",
                       "the Will is dropped: the ACL denies its topic, and "
                       "auth.acl.check_all_wills is set",
                       x.what.topic);
    access_.forget_will();
    return carry_out(login_.will_is_invalid(false, {}, surroundings()));
  }
  if (answer != auth::decision::allow && client_.scope().options().lenient) {
    access_.forget_will();
    client_.view().log(
      log_level::info, "will.denied",
      "the client connects without its Will, because it may not "
      "publish to the Will's topic",
      x.what.topic);
  }
  if (answer == auth::decision::allow)
    if (const auto done =
          rewrite_will(client_, login_.account(), x.what, will, device);
        !done) {
      const auto cause = "the Will is refused: " + done.error().message;
      client_.view().log(log_level::warning, "rewrite.refused", cause,
                         x.what.topic);
      if (!client_.scope().options().lenient)
        return refuse({reason_code::topic_name_invalid, cause, cause});
      access_.forget_will();
      return carry_out(login_.will_is_invalid(false, {}, surroundings()));
    }
  const auto need =
    answer == auth::decision::allow
      ? hook_need_of_will(here(), login_.account(), *will, device)
      : will_hook_need::none;
  if (need == will_hook_need::impossible)
    return refuse({reason_code::server_unavailable,
                   "a hook server that has to see the Will is away",
                   std::string{hook_failure_text}});
  return settle_will(answer, device, need == will_hook_need::when_due);
}

login_runner::progress login_runner::settle_will(auth::decision answer,
                                                 device_publication device,
                                                 bool is_hooked_when_due) {
  auto& will = login_.said().will->message;
  // Validations get what the hooks have made of a Will.
  if (answer == auth::decision::allow && !is_hooked_when_due)
    if (const auto refusal = check_will_payload(
          here(), client_, *will,
          device.is_unmounted ? nullptr : &login_.account().mount)) {
      access_.forget_will();
      return carry_out(
        login_.will_is_invalid(refusal->disconnects || !refusal->is_judged,
                               refusal->text, surroundings()));
    }
  const auto& tenant = login_.account().tenant;
  will = mount_response_topic(tenant, will);
  if (device.is_request)
    will = will_as_request(*with_origin(here(), *will, client_, tenant),
                           device.has_rule);
  else if (is_hooked_when_due)
    will = with_origin(here(), *will, client_, tenant);
  if (is_hooked_when_due)
    will = protocol::with_hook_mark(
      *will, device.is_unmounted ? 0 : login_.account().mount.prefix().size());
  return carry_out(login_.will_decided(answer == auth::decision::allow,
                                       surroundings(), device.is_unmounted));
}

} // namespace troupe::actors
