#pragma once
// Translates between a tenant's topics and the broker's, for routes that are
// open to tenants. For a caller of the head office, nothing changes.

#include "admin/api/api_request.hpp"
#include "base/result.hpp"

#include <boost/json/array.hpp>

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::admin {

struct inside_message;

/// Puts the tenant's prefix before a topic name. Empty text stays empty.
std::string mounted_topic(const api_caller& caller, std::string_view topic);
/// Puts the prefix before a subscription's filter, behind `$share/NAME/`.
std::string mounted_filter(const api_caller& caller, std::string_view filter);

/// Removes the prefix from the `topic` of a row, which is a topic name.
/// @returns false if the topic is not the tenant's.
bool unmount_topic(const api_caller& caller, boost::json::value& row);
/// Does that for each row, and drops the rows that are not the tenant's.
void unmount_topics(const api_caller& caller, boost::json::array& rows);
/// The same two for rows whose `topic` is a subscription's filter.
bool unmount_filter(const api_caller& caller, boost::json::value& row);
void unmount_filters(const api_caller& caller, boost::json::array& rows);
/// Translates a received message with its Response Topic.
/// @returns false if it is not the tenant's.
bool unmount_message(const std::string& tenant, inside_message& message);

// ---- the topics of a tenant's registered devices, which have no prefix ------

/// Whether a topic, also a delayed one, or a subscription is below the prefix
/// of a name that may be registered.
bool may_name_device(actors::node& node, std::string_view text);
/// Sets `api_request::own_devices` to the devices of the caller's tenant that
/// these topics or subscriptions name. It blocks.
base::result<void> find_own_devices(actors::node& node, api_request& request,
                                    const std::vector<std::string>& texts);
/// Does that for topics to which the caller publishes, and fails with `invalid`
/// if one is reserved for the shadows or jobs of a device that it can see.
base::result<void> check_published_topics(actors::node& node,
                                          api_request& request,
                                          std::vector<std::string> topics);
/// Whether a topic name or a plain filter is below the prefix of such a device.
bool is_own_device_topic(std::span<const std::string> own_devices,
                         std::string_view topic);
/// Like `mounted_filter`, after `find_own_devices`.
std::string filter_for(const api_request& request, std::string_view filter);
/// If a plain filter has a wildcard for the name of the device, returns its
/// part below `$aws/things/`. Otherwise the result is empty.
std::string_view filter_of_all_devices(std::string_view filter);

} // namespace troupe::admin
