#pragma once
// Trying the SQL of a rule on a message or an event that is made up.

#include <boost/json/value.hpp>

#include <optional>
#include <string_view>

namespace troupe::rules::sql {
class schema_store;
} // namespace troupe::rules::sql

namespace troupe::rules::sinks {

/// What FROM can name, with columns, values to test with, and an example.
boost::json::array describe_inputs();

/// Waits a few seconds for an external registry.
/// @param context  `event_type`, and columns in the place of the sample's.
/// @returns the output, of FOREACH a list of them; nullopt: it does not match.
/// @throws std::invalid_argument  the SQL is wrong, or fails with this input.
std::optional<boost::json::value> test_rule(std::string_view text,
                                            const boost::json::object& context,
                                            const sql::schema_store& schemas);

} // namespace troupe::rules::sinks
