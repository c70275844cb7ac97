#pragma once
// `troupe ctl`: clients, their subscriptions, and topic filters.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_clients(const boost::json::value& answer);
std::string print_client(const boost::json::value& answer);
std::string print_disconnected(const boost::json::value& answer);

std::string print_subscribed(const boost::json::value& answer);
std::string print_subscriptions(const boost::json::value& answer);
std::string print_topics(const boost::json::value& answer);

} // namespace troupe::admin
