#include "admin/api/tenant_topics.hpp"

#include "actors/clients/topic_mount.hpp"
#include "actors/tenants/group_names.hpp"
#include "auth/tenant_name.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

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
  if (!strip_tenant_part(parts.filter, auth::tenant_prefix(caller.tenant))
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

} // namespace

std::string mounted_topic(const api_caller& caller, std::string_view topic) {
  return topic.empty()
           ? std::string{}
           : actors::topic_mount{auth::tenant_prefix(caller.tenant)}.prepend(
             topic);
}

std::string mounted_filter(const api_caller& caller, std::string_view filter) {
  const auto parsed = protocol::parse_subscription_filter(filter);
  if (caller.tenant.empty() || !parsed)
    return mounted_topic(caller, filter);
  auto parts = parsed.value();
  const auto group =
    actors::tenant_group_prefix(caller.tenant).append(parts.share_name);
  const auto mounted = mounted_topic(caller, parts.filter);
  if (!parts.share_name.empty())
    parts.share_name = group;
  parts.filter = mounted;
  return subscription_text(parts);
}

bool unmount_topic(const api_caller& caller, boost::json::value& row) {
  return remove_tenant_prefix(caller, row, false);
}

void unmount_topics(const api_caller& caller, boost::json::array& rows) {
  remove_tenant_prefixes(caller, rows, false);
}

void unmount_filters(const api_caller& caller, boost::json::array& rows) {
  remove_tenant_prefixes(caller, rows, true);
}

} // namespace troupe::admin
