#pragma once
// The columns of a message in events, and the events that need no client.

#include "actors/rules/rule_taps.hpp"

#include <boost/json/fwd.hpp>

namespace troupe::actors {

void add_message(routing_reactor& on, const protocol::message& what,
                 boost::json::object& to);

/// Reports a message that was dropped, or has failed a `validation`.
void report_failed(routing_reactor& on, const rule_taps& rules,
                   rule_event event, const protocol::message& what,
                   std::string_view reason, std::string_view validation = {});

} // namespace troupe::actors
