#pragma once
// A tenant's Response Topic gets and loses the prefix as its topics do, so that
// the tenant and the head office can answer each other's requests. Nothing
// changes without a tenant.

#include "protocol/message.hpp"

#include <string_view>

namespace troupe::actors {

/// Returns a message of the tenant as the broker knows it.
protocol::message_ptr mount_response_topic(std::string_view tenant,
                                           protocol::message_ptr message);
/// Returns a Response Topic as the tenant knows it.
std::string_view unmounted_response_topic(std::string_view tenant,
                                          std::string_view topic);
/// Returns the message as the tenant gets it, or null if that is the same.
protocol::message_ptr unmount_response_topic(std::string_view tenant,
                                             const protocol::message& message);

} // namespace troupe::actors
