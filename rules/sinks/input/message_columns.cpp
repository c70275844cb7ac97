#include "rules/sinks/input/message_columns.hpp"

#include "actors/routing/origins.hpp"
#include "protocol/codec.hpp"
#include "protocol/properties.hpp"
#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sql/json.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

namespace {

using sql::value;

value text_of(protocol::bytes_view bytes) {
  return value::text(
    {reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

value if_known(std::string_view text) {
  return text.empty() ? value{} : value::text(text);
}

value properties_of(const protocol::message& x, sql::arena& memory) {
  using protocol::detail::property_id;
  sql::map_builder all{memory};
  sql::map_builder by_name{memory};
  sql::array_builder pairs{memory};
  protocol::detail::wire_reader rest{x.properties()};
  protocol::detail::property one;
  while (!rest.at_end()
         && read_property(rest, one) == protocol::reason_code::success)
    if (one.id == property_id::payload_format_indicator)
      all.put("Payload-Format-Indicator", value::integer(one.number));
    else if (one.id == property_id::content_type)
      all.put("Content-Type", value::text(one.text));
    else if (one.id == property_id::response_topic)
      all.put("Response-Topic", value::text(one.text));
    else if (one.id == property_id::correlation_data)
      all.put("Correlation-Data", text_of(one.binary));
    else
      protocol::for_each_user_property(
        one.wire, [&](std::string_view name, std::string_view text) {
          by_name.put(name, value::text(text));
          pairs.add(make_map(memory, {{"key", value::text(name)},
                                      {"value", value::text(text)}}));
        });
  if (x.has_expiry())
    all.put("Message-Expiry-Interval", value::integer(x.expiry_interval()));
  all.put("User-Property", by_name.finish());
  if (pairs.finish().size() != 0)
    all.put("User-Property-Pairs", pairs.finish());
  return all.finish();
}

} // namespace

message_columns::message_columns(const protocol::message& of,
                                 std::string_view rule,
                                 std::int64_t received_ms,
                                 const shard_port* node)
  : message_(of),
    from_(protocol::decode_origin(of.origin())),
    kind_(from_.subject.empty() ? message_kind() : kind_of_copy(from_.subject)),
    rule_(rule),
    timestamp_(received_ms + from_.clock_lead_ms),
    node_(node) {}

value message_columns::get(std::string_view name, sql::arena& memory) const {
  if (from_.facts.empty())
    return of_message(name, memory);
  if (std::find(names().begin(), names().end(), name) == names().end())
    return {};
  if (facts_.is_undefined())
    facts_ = parse_json(from_.facts, memory).value_or(value::null());
  if (name == "value") // A queue's record can have any bytes, unlike JSON.
    return text_of(message_.payload());
  if (name == "group")
    return group_of_device(memory);
  if (name == "entry") // An audit entry's hash covers its exact bytes.
    return value::text(from_.facts);
  if (const auto said = facts_.find(name); !said.is_undefined())
    return said;
  const auto common = of_message(name, memory);
  return common.is_undefined() && kind_.is_about_audit() ? value::null()
                                                         : common;
}

/// A shard knows only the ID of a group, so this is its path as of now.
value message_columns::group_of_device(sql::arena& memory) const {
  const auto id = facts_.find("group_id");
  const auto path =
    node_ != nullptr && id.is_integer()
      ? node_->device_group_path(std::to_string(id.as_integer()))
      : std::string{};
  return path.empty() ? value::null() : make_text(memory, path);
}

value message_columns::of_message(std::string_view name,
                                  sql::arena& memory) const {
  if (name == "payload")
    return text_of(message_.payload());
  if (name == "clientid")
    return if_known(from_.client_id);
  if (name == "topic")
    return value::text(subject());
  if (name == "timestamp" || name == "publish_received_at"
      || name == "message_received_at")
    return value::integer(timestamp_);
  if (name == "qos")
    return value::integer(static_cast<int>(message_.qos()));
  if (name == "username")
    return from_.user_name ? value::text(*from_.user_name) : value{};
  if (name == "id")
    return make_text(memory, actors::message_id(message_, from_, timestamp_));
  if (name == "peerhost")
    return if_known(from_.address());
  if (name == "peername")
    return if_known(from_.peer);
  if (name == "flags")
    return make_map(memory, {{"retain", value::boolean(message_.retain())},
                             {"dup", value::boolean(from_.dup)}});
  if (name == "pub_props")
    return properties_of(message_, memory);
  if (name == "event")
    return value::text(kind_.is_source() ? subject() : kind_.name);
  if (name == "node")
    return if_known(from_.node);
  if (name == "metadata")
    return make_map(memory, {{"rule_id", value::text(rule_)}});
  if (name != "client_attrs")
    return {};
  sql::map_builder attributes{memory};
  from_.for_each_attribute([&](std::string_view key, std::string_view text) {
    attributes.put(key, value::text(text));
  });
  return attributes.finish();
}

} // namespace troupe::rules::sinks
