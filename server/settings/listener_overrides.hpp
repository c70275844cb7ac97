#pragma once
// Tells an operator where a change of the section `mqtt` has no effect.

#include "config/sections.hpp"

#include <boost/json/array.hpp>

#include <string>
#include <vector>

namespace troupe::server {

/// A line for each listener that overrides one of the changed settings.
/// @param changes  the `value_changes` that have led to `now`.
std::vector<std::string> override_warnings(const boost::json::array& changes,
                                           const config::settings& now);

} // namespace troupe::server
