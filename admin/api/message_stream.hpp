#pragma once
// Messages as they come, to a program that reads an answer without an end.

#include "admin/http/http_message.hpp"
#include "protocol/types.hpp"

#include <boost/asio/io_context.hpp>

#include <string>
#include <vector>

namespace troupe::actors {
class inside_door;
class node;
} // namespace troupe::actors

namespace troupe::admin {

/// Subscribes to `filters` and sends each message as a line of JSON, until the
/// other side goes. On the thread that runs `io`.
/// @param tenant  if not empty, the stream has only its messages, without its
///                prefix, and ends when the tenant is deleted.
void stream_messages(boost::asio::io_context& io, actors::node& node,
                     actors::inside_door& by, std::vector<std::string> filters,
                     const std::string& tenant, protocol::qos qos,
                     const http_reply& to);

} // namespace troupe::admin
