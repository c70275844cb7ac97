#pragma once
// Translates between a tenant's topics and the broker's, for routes that are
// open to tenants. For a caller of the head office, nothing changes.

#include "admin/api/api_request.hpp"

#include <boost/json/array.hpp>

#include <string>
#include <string_view>

namespace troupe::admin {

/// Puts the tenant's prefix before a topic name. Empty text stays empty.
std::string mounted_topic(const api_caller& caller, std::string_view topic);
/// Puts the prefix before a subscription's filter, behind `$share/NAME/`.
std::string mounted_filter(const api_caller& caller, std::string_view filter);

/// Removes the prefix from the `topic` of a row, which is a topic name.
/// @returns false if the topic is not the tenant's.
bool unmount_topic(const api_caller& caller, boost::json::value& row);
/// Does that for each row, and drops the rows that are not the tenant's.
void unmount_topics(const api_caller& caller, boost::json::array& rows);
/// The same for rows whose `topic` is a subscription's filter.
void unmount_filters(const api_caller& caller, boost::json::array& rows);

} // namespace troupe::admin
