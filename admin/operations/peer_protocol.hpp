#pragma once
// The messages in which one node has another node run an operation.
// `peer_protocol.capnp` is their schema.

#include "admin/operations/operation.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

struct peer_request {
  operation what;
  std::string caller;
  bool connected_only = false;
};

std::string encode_request(const peer_request& request);
base::result<peer_request> decode_request(std::string_view message);

std::string encode_reply(operation_result&& result);
/// @returns nullopt if the message is not a reply.
std::optional<operation_result> decode_reply(std::string_view message);

} // namespace troupe::admin
