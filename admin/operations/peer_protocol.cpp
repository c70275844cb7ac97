#include "admin/operations/peer_protocol.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "admin/operations/peer_protocol.capnp.h"
#include "cluster/members/peer_wire.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;
namespace framing = cluster::members::wire;

namespace {

struct wire_error {
  base::error_kind kind;
  peer_wire::ErrorKind sent;
};

/// Any other kind is `internal`.
constexpr wire_error wire_errors[] = {
  {base::error_kind::invalid, peer_wire::ErrorKind::INVALID},
  {base::error_kind::not_found, peer_wire::ErrorKind::NOT_FOUND},
  {base::error_kind::exists, peer_wire::ErrorKind::EXISTS},
  {base::error_kind::conflict, peer_wire::ErrorKind::CONFLICT},
  {base::error_kind::forbidden, peer_wire::ErrorKind::FORBIDDEN},
  {base::error_kind::exhausted, peer_wire::ErrorKind::EXHAUSTED},
  {base::error_kind::unavailable, peer_wire::ErrorKind::UNAVAILABLE},
};

peer_wire::ErrorKind kind_to_wire(base::error_kind kind) {
  for (const auto& row : wire_errors)
    if (row.kind == kind)
      return row.sent;
  return peer_wire::ErrorKind::INTERNAL;
}

base::error_kind kind_from_wire(peer_wire::ErrorKind sent) {
  for (const auto& row : wire_errors)
    if (row.sent == sent)
      return row.kind;
  return base::error_kind::internal;
}

std::span<const std::uint8_t> message_bytes(std::string_view message) {
  return {reinterpret_cast<const std::uint8_t*>(message.data()),
          message.size()};
}

std::optional<json::value> parse_document(capnp::Data::Reader text) {
  boost::system::error_code error;
  auto parsed = json::parse(framing::view_of(text), error);
  if (error)
    return std::nullopt;
  return std::optional<json::value>{std::in_place, std::move(parsed)};
}

base::result<peer_request> read_request(peer_wire::Request::Reader in) {
  const std::string name{framing::view_of(in.getOperation())};
  const auto table = operation_table();
  const auto entry =
    std::find_if(table.begin(), table.end(),
                 [&](const operation_entry& row) { return row.name == name; });
  const auto fields = parse_document(in.getArguments());
  auto what = entry != table.end() && fields && fields->is_object()
                ? entry->decode(fields->get_object())
                : std::nullopt;
  if (!what)
    return ops::unavailable("the node does not understand the request "
                            + ops::in_quotes(name)
                            + "; check that all nodes run the same version");
  what->set_log_line(std::string{framing::view_of(in.getLogLine())});
  return peer_request{std::move(*what),
                      std::string{framing::view_of(in.getCaller())},
                      in.getConnectedOnly()};
}

std::optional<operation_result> read_response(peer_wire::Response::Reader in) {
  if (in.isError())
    return operation_result{
      base::error{kind_from_wire(in.getError().getKind()),
                  std::string{framing::view_of(in.getError().getMessage())}}};
  if (in.isAnswer())
    if (auto answer = parse_document(in.getAnswer()))
      return operation_result{std::move(*answer)};
  return std::nullopt;
}

} // namespace

std::string encode_request(const peer_request& request) {
  const std::string name{request.what.info().name};
  const auto arguments = json::serialize(request.what.fields());
  const auto& line = request.what.log_line();
  return framing::build<peer_wire::Request>(
    arguments.size() + line.size() + request.caller.size(),
    [&](peer_wire::Request::Builder out) {
      out.setOperation(framing::as_text(name));
      out.setArguments(framing::as_data(arguments));
      out.setCaller(framing::as_text(request.caller));
      out.setLogLine(framing::as_text(line));
      out.setConnectedOnly(request.connected_only);
    });
}

base::result<peer_request> decode_request(std::string_view message) {
  try {
    return framing::parse<peer_wire::Request>(message_bytes(message), "request",
                                              read_request);
  } catch (const shard::record_error& e) {
    return ops::unavailable(std::string{"the node received a "} + e.what());
  }
}

std::string encode_reply(operation_result&& result) {
  const auto text = result ? json::serialize(*result) : result.error().message;
  return framing::build<peer_wire::Response>(
    text.size(), [&](peer_wire::Response::Builder out) {
      if (result)
        return out.setAnswer(framing::as_data(text));
      auto failure = out.initError();
      failure.setKind(kind_to_wire(result.error().kind));
      failure.setMessage(framing::as_text(text));
    });
}

std::optional<operation_result> decode_reply(std::string_view message) {
  try {
    return framing::parse<peer_wire::Response>(message_bytes(message),
                                               "response", read_response);
  } catch (const shard::record_error&) {
    return std::nullopt;
  }
}

} // namespace troupe::admin
