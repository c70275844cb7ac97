#pragma once
// The values of shadows and job documents, for replies and the audit log.

#include "devices/shadow.hpp"
#include "devices/shadow_node.hpp"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <string_view>

namespace troupe::admin {

/// Boost.JSON would read a number such as 0.3 as its neighbour.
boost::json::value exact_value(const devices::shadow_node& node);

/// Describes a change as `before` and `after`, each with `version` and `state`.
/// An update has only the keys that it names. After a deletion, `state` is
/// null.
/// @param earlier   null: there was no shadow.
/// @param accepted  the shadow's answer to the update or the deletion.
boost::json::object shadow_change_values(const devices::shadow* earlier,
                                         std::string_view accepted);

} // namespace troupe::admin
