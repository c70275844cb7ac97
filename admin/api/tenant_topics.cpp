#include "admin/api/tenant_topics.hpp"

#include "auth/tenant_name.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {

/// The length of `$share/NAME/`, `$queue/` or `$exclusive/`; otherwise 0.
std::size_t start_of_filter(std::string_view text) {
  const auto parsed = protocol::parse_subscription_filter(text);
  return parsed ? text.size() - parsed.value().filter.size() : 0;
}

bool remove_tenant_prefix(const api_caller& caller, boost::json::value& row,
                          bool is_filter) {
  if (caller.tenant.empty())
    return true;
  auto topic = server::text_in(row.as_object(), "topic");
  const auto prefix = auth::tenant_prefix(caller.tenant);
  const auto start = is_filter ? start_of_filter(topic) : 0;
  if (topic.size() <= start + prefix.size()
      || topic.compare(start, prefix.size(), prefix) != 0)
    return false;
  row.as_object()["topic"] = topic.erase(start, prefix.size());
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
  return topic.empty() ? std::string{}
                       : auth::tenant_prefix(caller.tenant).append(topic);
}

std::string mounted_filter(const api_caller& caller, std::string_view filter) {
  const auto start = start_of_filter(filter);
  return std::string{filter.substr(0, start)}
         + mounted_topic(caller, filter.substr(start));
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
