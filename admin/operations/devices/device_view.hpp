#pragma once
// Kinds, groups and devices as the HTTP API and `troupe ctl --json` show them.

#include "actors/devices/device_catalog.hpp"
#include "devices/device.hpp"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <string_view>

namespace troupe::admin {

/// A number, or null for an empty ID.
boost::json::value group_id_view(std::string_view id);

/// @param tenant  the caller's, who does not see the groups of others.
boost::json::object kind_view(const actors::device_catalog& catalog,
                              const devices::device_kind& kind,
                              std::string_view tenant);
boost::json::object group_view(const actors::device_catalog& catalog,
                               const devices::device_group& group);
boost::json::object device_counts_view(const devices::device_counts& counts);
boost::json::object certificate_view(const net::certificate_facts& facts);
/// It has no secret and no hash.
boost::json::object credential_view(const devices::credential& credential);
boost::json::object device_view(const actors::device_catalog& catalog,
                                const devices::device& device);

} // namespace troupe::admin
