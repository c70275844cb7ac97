#include "actors/devices/topic_access.hpp"

#include "devices/topics.hpp"

namespace troupe::actors {

namespace {

/// What the device in a topic is to a client.
enum class device_relation : std::uint8_t {
  unknown, ///< It has not been looked up.
  none,    ///< It is not registered, or the client's tenant cannot see it.
  own,     ///< The client is that device or its gateway.
  other,
};

device_relation relation_to(const topic_user& user, std::string_view name,
                            std::string_view tenant, std::string_view gateway) {
  if (user.tenant != tenant)
    return user.tenant.empty() ? device_relation::other : device_relation::none;
  return user.is_device && (user.client_id == name || user.client_id == gateway)
           ? device_relation::own
           : device_relation::other;
}

device_relation relation_to(const topic_user& user, std::string_view name,
                            const device_registration* found) {
  if (name.empty())
    return device_relation::none;
  if (user.is_device && user.client_id == name)
    return device_relation::own;
  if (found == nullptr)
    return device_relation::unknown;
  return found->exists ? relation_to(user, name, found->tenant, found->gateway)
                       : device_relation::none;
}

} // namespace

device_registration registration_of(const std::optional<devices::device>& row) {
  if (!row)
    return {};
  return {true, row->settings.tenant, row->settings.gateway};
}

topic_right right_to_publish(const topic_user& user, std::string_view topic,
                             bool may_request,
                             const device_registration* found) {
  const auto parsed = devices::parse_topic(topic);
  const auto relation = relation_to(user, parsed.device, found);
  if (relation == device_relation::unknown)
    return topic_right::needs_lookup;
  if (relation == device_relation::none && !user.is_device)
    return topic_right::unchanged;
  // A device has no mountpoint here, so it would reach beyond its tenant.
  if (relation == device_relation::none && !user.tenant.empty())
    return topic_right::denied;
  if (parsed.kind == devices::topic_kind::answer
      || parsed.kind == devices::topic_kind::reserved
      || (parsed.is_request() && !may_request))
    return topic_right::denied;
  if (relation != device_relation::own)
    return topic_right::needs_rule;
  return parsed.is_request() ? topic_right::granted : topic_right::needs_acl;
}

topic_right right_to_subscribe(const topic_user& user, std::string_view filter,
                               const device_registration* found) {
  const auto relation =
    relation_to(user, devices::parse_topic(filter).device, found);
  if (relation == device_relation::unknown)
    return topic_right::needs_lookup;
  if (relation == device_relation::none && !user.is_device)
    return topic_right::unchanged;
  return relation == device_relation::own ? topic_right::granted
                                          : topic_right::needs_rule;
}

topic_right right_to_receive(const topic_user& user, std::string_view topic,
                             const protocol::origin& from, bool bypasses_mount,
                             const device_registration* found) {
  const auto parsed = devices::parse_topic(topic);
  // A stored message may be older than the name's present tenant.
  if (from.device_tenant && !user.tenant.empty()
      && user.tenant != *from.device_tenant)
    return topic_right::denied;
  const bool is_answer = parsed.kind == devices::topic_kind::answer
                         && from.device_tenant
                         && from.client_id == parsed.device;
  if (!is_answer && !user.is_device && !bypasses_mount)
    return topic_right::unchanged;
  // Wills, bridges and rules can publish on such a topic without a lookup.
  if (!is_answer && parsed.kind == devices::topic_kind::answer)
    return topic_right::denied;
  switch (is_answer ? relation_to(user, parsed.device, *from.device_tenant,
                                  from.device_gateway)
                    : relation_to(user, parsed.device, found)) {
  case device_relation::unknown:
    return topic_right::needs_lookup;
  case device_relation::own:
    return topic_right::granted;
  case device_relation::other:
    return topic_right::needs_rule;
  case device_relation::none:
    break;
  }
  return user.is_device && user.tenant.empty() ? topic_right::needs_rule
                                               : topic_right::denied;
}

} // namespace troupe::actors
