#include "actors/rules/message_reports.hpp"

#include "actors/routing/origins.hpp"
#include "actors/routing/routing_reactor.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::actors {

namespace json = boost::json;

void add_message(routing_reactor& on, const protocol::message& what,
                 json::object& to) {
  const auto from = protocol::decode_origin(what.origin());
  const auto received =
    shard_ms(on.shared(), what.received_at()) + from.clock_lead_ms;
  to["id"] = message_id(what, from, received);
  to["topic"] = what.topic();
  to["qos"] = static_cast<int>(what.qos());
  to["flags"] = {{"retain", what.retain()}, {"dup", from.dup}};
  to["publish_received_at"] = received;
  if (!from.client_id.empty())
    to["from_clientid"] = from.client_id;
  if (from.user_name)
    to["from_username"] = *from.user_name;
}

void report_failed(routing_reactor& on, const rule_taps& rules,
                   rule_event event, const protocol::message& what,
                   std::string_view reason, std::string_view validation) {
  const auto from = protocol::decode_origin(what.origin());
  json::object facts{{"clientid", from.client_id}, {"reason", reason}};
  if (from.user_name)
    facts["username"] = *from.user_name;
  if (!from.peer.empty()) {
    facts["peername"] = from.peer;
    facts["peerhost"] = from.address();
  }
  json::object attributes;
  from.for_each_attribute([&](std::string_view name, std::string_view value) {
    attributes[name] = value;
  });
  if (!attributes.empty())
    facts["client_attrs"] = std::move(attributes);
  add_message(on, what, facts);
  if (!validation.empty())
    facts["validation"] = validation;
  rules.happened(on, event, from.client_id, json::serialize(facts), &what);
}

} // namespace troupe::actors
