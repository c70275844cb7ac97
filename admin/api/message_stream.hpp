#pragma once
// Messages as they come, to a program that reads an answer without an end.

#include "admin/http/http_message.hpp"
#include "protocol/types.hpp"

#include <boost/asio/io_context.hpp>

#include <string>

namespace troupe::actors {
class inside_door;
} // namespace troupe::actors

namespace troupe::admin {

/// Subscribes to `filter` and sends each message as a line of JSON, until the
/// other side goes. On the thread that runs `io`.
/// @param prefix  is removed from each topic. Messages without it are skipped.
void stream_messages(boost::asio::io_context& io, actors::inside_door& by,
                     const std::string& filter, const std::string& prefix,
                     protocol::qos qos, const http_reply& to);

} // namespace troupe::admin
