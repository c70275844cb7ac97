#pragma once
// `troupe ctl`: subscriptions that are made and ended for a client.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

ctl_answer clients_subscribe(actors::node& of, const boost::json::object& with);
ctl_answer clients_unsubscribe(actors::node& of,
                               const boost::json::object& with);
std::string print_subscribed(const boost::json::value& answer);

} // namespace troupe::admin
