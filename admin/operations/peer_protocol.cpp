#include "admin/operations/peer_protocol.hpp"

#include "admin/operations/errors.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>

namespace troupe::admin {

namespace json = boost::json;

namespace {

struct wire_error {
  base::error_kind kind;
  std::string_view name;
  /// Nodes of earlier versions send and read only this number. The first row
  /// with a number gives its meaning.
  std::uint64_t code;
};

constexpr wire_error wire_errors[] = {
  {base::error_kind::not_found, "not_found", 1},
  {base::error_kind::invalid, "invalid", 2},
  {base::error_kind::unavailable, "unavailable", 4},
  {base::error_kind::internal, "internal", 5},
  {base::error_kind::exists, "exists", 2},
  {base::error_kind::conflict, "conflict", 1},
  {base::error_kind::forbidden, "forbidden", 1},
  {base::error_kind::exhausted, "exhausted", 1},
};

base::error_kind kind_on_wire(const json::object& error) {
  const auto name = server::text_in(error, "kind");
  for (const auto& row : wire_errors)
    if (name.empty() ? row.code == server::number_in(error, "code")
                     : row.name == name)
      return row.kind;
  return base::error_kind::internal;
}

/// @returns an empty object if the text is not a JSON object.
json::object parse_message(std::string_view message) {
  boost::system::error_code error;
  auto parsed = json::parse(message, error);
  if (error || !parsed.is_object())
    return {};
  return std::move(parsed.get_object());
}

} // namespace

std::string encode_request(const peer_request& request) {
  auto fields = request.what.fields();
  if (request.connected_only)
    fields["live"] = true;
  return json::serialize(json::object{{"command", request.what.info().name},
                                      {"with", std::move(fields)},
                                      {"by", request.caller},
                                      {"log", request.what.log_line()}});
}

base::result<peer_request> decode_request(std::string_view message) {
  auto request = parse_message(message);
  const auto name = server::text_in(request, "command");
  const auto table = operation_table();
  const auto entry =
    std::find_if(table.begin(), table.end(),
                 [&](const operation_entry& row) { return row.name == name; });
  auto* fields = request["with"].if_object();
  const bool connected_only = fields != nullptr && fields->erase("live") != 0;
  auto what = entry != table.end() && fields != nullptr ? entry->decode(*fields)
                                                        : std::nullopt;
  if (!what)
    return ops::unavailable("the node does not understand the request "
                            + ops::in_quotes(name)
                            + "; check that all nodes run the same version");
  if (request.contains("log"))
    what->set_log_line(server::text_in(request, "log"));
  return peer_request{std::move(*what), server::text_in(request, "by"),
                      connected_only};
}

std::string encode_reply(operation_result&& result) {
  json::object reply;
  if (result)
    reply["answer"] = std::move(*result);
  else
    for (const auto& row : wire_errors)
      if (row.kind == result.error().kind)
        reply["error"] = json::object{{"kind", row.name},
                                      {"code", row.code},
                                      {"text", result.error().message}};
  return json::serialize(reply);
}

std::optional<operation_result> decode_reply(std::string_view message) {
  auto reply = parse_message(message);
  if (auto* answer = reply.if_contains("answer"))
    return operation_result{std::move(*answer)};
  const auto* error = reply["error"].if_object();
  if (error == nullptr)
    return std::nullopt;
  return operation_result{
    base::error{kind_on_wire(*error), server::text_in(*error, "text")}};
}

} // namespace troupe::admin
