#include "admin/api/api_rights.hpp"

#include "admin/operations/access/tenants.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {

base::error right_missing(std::string message) {
  return {base::error_kind::forbidden, std::move(message)};
}

base::error scope_missing(std::string_view scope) {
  return right_missing("this key lacks the scope " + std::string{scope});
}

std::string quoted_target(std::string_view text) {
  return '"' + protocol::printable(protocol::shortened(text, 200)) + '"';
}

bool role_allows(api_role role, const api_call& call) {
  if (role == api_role::administrator)
    return true;
  switch (call.access) {
  case api_access::anybody:
  case api_access::authenticated:
    return true;
  case api_access::read:
  case api_access::payloads:
    return role == api_role::viewer;
  case api_access::publish:
    return role == api_role::publisher;
  case api_access::consume:
    return role == api_role::consumer || role == api_role::publisher;
  case api_access::audit:
    return role == api_role::auditor;
  case api_access::people: // `check_targets` checks whose password it is
    return call.target == api_target::own_user;
  case api_access::change:
    break;
  }
  return false;
}

base::result<void> check_key_scopes(const api_key& key, const api_call& call) {
  if (call.access == api_access::consume) {
    if (lists_scope(key.scopes, consume_scope))
      return {};
    if (key.role == api_role::publisher)
      return right_missing(
        "a publisher key cannot consume: use a key with the role consumer, or "
        "give this one the scope consume");
  }
  if (!allows(key.scopes, call.scope))
    return scope_missing(scope_name(call.scope));
  return {};
}

base::result<void> check_bound_topic(const api_key& key,
                                     std::string_view topic) {
  if (!key.bindings.allows_topic(topic))
    return right_missing("this key is bound to topic filters that do not cover "
                         + quoted_target(topic));
  return {};
}

base::result<void> check_publication(const api_key& key,
                                     const json::value& message) {
  if (key.bindings.topics.empty())
    return {};
  const auto* fields = message.if_object();
  const auto topic =
    fields == nullptr ? std::string{} : server::text_in(*fields, "topic");
  const auto delayed = protocol::parse_delayed_topic(topic);
  return check_bound_topic(key, delayed && delayed.value()
                                  ? delayed.value()->topic
                                  : std::string_view{topic});
}

/// The broker subscribes to the response topic, so whoever chooses it can read
/// that topic. With `$share` it would even take the messages of a group.
base::result<void> check_response_topic(const api_key* key,
                                        const json::object& question) {
  const auto usual = server::text_in(question, "topic") + "/response";
  const auto chosen = server::text_in(question, "response_topic");
  const auto& topic = chosen.empty() ? usual : chosen;
  const auto parsed = protocol::parse_subscription_filter(topic);
  if (!parsed || protocol::has_wildcard(topic)
      || parsed.value().what != protocol::subscription_filter::kind::plain)
    return base::error{base::error_kind::invalid,
                       "the response topic " + quoted_target(topic)
                         + " has to be a topic name, without wildcards and "
                           "without $share, $queue or $exclusive"};
  if (key == nullptr || key->role == api_role::administrator || topic == usual)
    return {};
  if (!lists_scope(key->scopes, response_topic_scope))
    return right_missing("this key lacks the scope any_response_topic, so its "
                         "response_topic can only be "
                         + quoted_target(usual));
  return check_bound_topic(*key, topic);
}

base::result<void> check_consumption(const api_key& key,
                                     const api_request& request) {
  const auto& group = request.parameter("group");
  if (!key.bindings.allows_group(group))
    return right_missing("this key is not bound to the group "
                         + quoted_target(group));
  const auto* body = request.body.if_object();
  if (body == nullptr || !body->contains("topic"))
    return {};
  return check_bound_topic(key, server::text_in(*body, "topic"));
}

/// A member of a shared group takes messages from the others, and an exclusive
/// subscription keeps others out.
base::result<void> check_stream(const api_request& request) {
  const auto parsed =
    protocol::parse_subscription_filter(request.parameter("topic"));
  if (request.who.role != api_role::administrator && parsed
      && parsed.value().what != protocol::subscription_filter::kind::plain)
    return right_missing(
      "a shared or exclusive subscription takes messages away from other "
      "subscribers, so only an administrator may follow one: follow "
      + quoted_target(parsed.value().filter) + " instead");
  return {};
}

} // namespace

base::error payloads_forbidden() {
  return right_missing("payloads are shown only to administrators, and to "
                       "viewers with the scope payloads");
}

base::result<void> check_route(const api_caller& caller, const api_key* key,
                               const api_call& call) {
  if (!caller.tenant.empty() && call.tenants == api_tenancy::closed)
    return right_missing("this call is only for the head office, not for the "
                         "keys and users of the tenant "
                         + caller.tenant);
  if (!role_allows(caller.role, call))
    return right_missing("this call is not allowed for the role "
                         + std::string{to_string(caller.role)});
  if (call.access == api_access::payloads && !caller.sees_payloads)
    return payloads_forbidden();
  if (key == nullptr)
    return {};
  return check_key_scopes(*key, call);
}

base::result<void> check_targets(const api_request& request,
                                 const api_key* key) {
  const auto& call = *request.call;
  if (call.tenants == api_tenancy::by_name && !request.who.tenant.empty()
      && request.parameter("ns") != request.who.tenant)
    return ops::no_such_tenant(request.parameter("ns"));
  if (call.target == api_target::subscription)
    return check_stream(request);
  if (call.target == api_target::own_user
      && request.who.role != api_role::administrator
      && request.parameter("username") != request.who.name)
    return right_missing("a viewer may change only their own password");
  // Lists of messages have this parameter, and leave payloads out by default.
  if (request.has("payload") && request.parameter("payload") != "none"
      && !request.who.sees_payloads)
    return payloads_forbidden();
  if (call.target == api_target::response_topic)
    if (auto checked = check_response_topic(key, request.body.as_object());
        !checked)
      return checked;
  if (key == nullptr)
    return {};
  if (call.access == api_access::consume)
    return check_consumption(*key, request);
  if (call.access != api_access::publish
      || call.target == api_target::stored_topic)
    return {};
  if (!request.body.is_array())
    return check_publication(*key, request.body);
  for (const auto& message : request.body.get_array())
    if (auto checked = check_publication(*key, message); !checked)
      return checked;
  return {};
}

} // namespace troupe::admin
