#include "admin/api/tenant_topics.hpp"

#include "actors/clients/access/response_topics.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/node.hpp"
#include "actors/tenants/group_names.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "admin/api/inside_client.hpp"
#include "admin/operations/devices/shadows.hpp"
#include "auth/tenant_name.hpp"
#include "devices/topics.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <set>

namespace troupe::admin {

namespace {

/// Removes a prefix that more text follows. @returns false if there is none.
bool strip_tenant_part(std::string_view& text, std::string prefix) {
  const actors::topic_mount mount{std::move(prefix)};
  if (mount.is_bypassed_by(text) || mount.remove(text).empty())
    return false;
  text = mount.remove(text);
  return true;
}

/// A subscription as a client writes it.
std::string subscription_text(const protocol::subscription_filter& parts) {
  using kind = protocol::subscription_filter::kind;
  std::string text;
  if (parts.what == kind::exclusive)
    text = "$exclusive/";
  else if (parts.share_name == "$queue")
    text = "$queue/";
  else if (parts.what == kind::shared)
    text = "$share/" + std::string{parts.share_name} + '/';
  return text.append(parts.filter);
}

bool remove_tenant_prefix(const api_caller& caller, boost::json::value& row,
                          bool is_filter) {
  if (caller.tenant.empty())
    return true;
  const auto topic = server::text_in(row.as_object(), "topic");
  protocol::subscription_filter parts{.share_name = {}, .filter = topic};
  if (is_filter)
    if (const auto parsed = protocol::parse_subscription_filter(topic))
      parts = parsed.value();
  // Rows with filters are those of the tenant's own clients.
  const bool lacks_prefix =
    is_filter && parts.filter.starts_with(devices::things_prefix);
  if ((!lacks_prefix
       && !strip_tenant_part(parts.filter, auth::tenant_prefix(caller.tenant)))
      || (!parts.share_name.empty()
          && !strip_tenant_part(parts.share_name,
                                actors::tenant_group_prefix(caller.tenant))))
    return false;
  row.as_object()["topic"] = subscription_text(parts);
  return true;
}

void remove_tenant_prefixes(const api_caller& caller, boost::json::array& rows,
                            bool are_filters) {
  if (caller.tenant.empty())
    return;
  boost::json::array own;
  for (auto& row : rows)
    if (remove_tenant_prefix(caller, row, are_filters))
      own.push_back(std::move(row));
  rows = std::move(own);
}

/// The name in a topic, also a delayed one, or in a subscription.
std::string_view device_named_in(std::string_view text) {
  if (const auto delayed = protocol::parse_delayed_topic(text);
      delayed && delayed.value())
    text = delayed.value()->topic;
  else if (const auto parsed = protocol::parse_subscription_filter(text))
    text = parsed.value().filter;
  return devices::parse_topic(text).device;
}

std::string mount_subscription(const api_caller& caller,
                               std::span<const std::string> own_devices,
                               std::string_view filter) {
  const auto parsed = protocol::parse_subscription_filter(filter);
  if (caller.tenant.empty() || !parsed)
    return mounted_topic(caller, filter);
  auto parts = parsed.value();
  const auto group =
    actors::tenant_group_prefix(caller.tenant).append(parts.share_name);
  const auto mounted = mounted_topic(caller, parts.filter);
  if (!parts.share_name.empty())
    parts.share_name = group;
  if (!is_own_device_topic(own_devices, parts.filter))
    parts.filter = mounted;
  return subscription_text(parts);
}

} // namespace

std::string mounted_topic(const api_caller& caller, std::string_view topic) {
  return topic.empty()
           ? std::string{}
           : actors::topic_mount{auth::tenant_prefix(caller.tenant)}.prepend(
               topic);
}

std::string mounted_filter(const api_caller& caller, std::string_view filter) {
  return mount_subscription(caller, {}, filter);
}

bool unmount_topic(const api_caller& caller, boost::json::value& row) {
  return remove_tenant_prefix(caller, row, false);
}

void unmount_topics(const api_caller& caller, boost::json::array& rows) {
  remove_tenant_prefixes(caller, rows, false);
}

bool unmount_filter(const api_caller& caller, boost::json::value& row) {
  return remove_tenant_prefix(caller, row, true);
}

void unmount_filters(const api_caller& caller, boost::json::array& rows) {
  remove_tenant_prefixes(caller, rows, true);
}

bool unmount_message(const std::string& tenant, inside_message& message) {
  if (tenant.empty())
    return true;
  std::string_view topic = message.topic;
  if (!topic.starts_with(devices::things_prefix)
      && !topic.starts_with(actors::reply_topics)
      && !strip_tenant_part(topic, auth::tenant_prefix(tenant)))
    return false;
  message.topic = std::string{topic};
  message.response_topic = std::string{
    actors::unmounted_response_topic(tenant, message.response_topic)};
  return true;
}

bool may_name_device(actors::node& node, std::string_view text) {
  return text.starts_with('$') && node.shared().has_devices.load()
         && !device_named_in(text).empty();
}

base::result<void> find_own_devices(actors::node& node, api_request& request,
                                    const std::vector<std::string>& texts) {
  std::set<std::string> names;
  for (const auto& text : texts)
    if (!request.who.tenant.empty() && may_name_device(node, text))
      names.emplace(device_named_in(text));
  if (names.empty())
    return {};
  const auto found = actors::device_store{node.shared()}.find_all(
    std::vector<std::string>(names.begin(), names.end()));
  if (!found)
    return found.error();
  for (const auto& device : *found)
    if (device && device->settings.tenant == request.who.tenant)
      request.own_devices.push_back(device->name);
  return {};
}

base::result<void> check_published_topics(actors::node& node,
                                          api_request& request,
                                          std::vector<std::string> topics) {
  if (auto found = find_own_devices(node, request, topics); !found)
    return found;
  // All other topics of a tenant get its prefix, so they are not reserved.
  if (const auto& own = request.own_devices; !request.who.tenant.empty())
    std::erase_if(topics, [&own](const std::string& topic) {
      return !std::binary_search(own.begin(), own.end(),
                                 device_named_in(topic));
    });
  return ops::check_no_device_topic(node, topics);
}

bool is_own_device_topic(std::span<const std::string> own_devices,
                         std::string_view topic) {
  return std::binary_search(own_devices.begin(), own_devices.end(),
                            devices::parse_topic(topic).device);
}

std::string filter_for(const api_request& request, std::string_view filter) {
  return mount_subscription(request.who, request.own_devices, filter);
}

std::string_view filter_of_all_devices(std::string_view filter) {
  if (filter == "$aws/#" || filter == "$aws/things/#")
    return "$aws/things/#";
  return filter.starts_with("$aws/things/+/") ? filter : std::string_view{};
}

} // namespace troupe::admin
