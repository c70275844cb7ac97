#include "actors/clients/events/event_reports.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/events/client_origins.hpp"
#include "actors/rules/message_reports.hpp"
#include "actors/rules/rule_taps.hpp"
#include "protocol/codec.hpp"
#include "protocol/topic.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::actors {

namespace {

namespace json = boost::json;
using protocol::protocol_version;
using protocol::reason_code;

void report(client_reactor& on, rule_event what, const json::object& facts,
            const protocol::message* about = nullptr) {
  on.rules().happened(on, what, facts.at("clientid").as_string(),
                      json::serialize(facts), about);
}

void add_event(client_reactor& on, rule_event what, const json::object& facts,
               shard::presence_command& to) {
  on.rules().happened(on, what, to.client_id, json::serialize(facts), nullptr,
                      &to.events);
}

std::int64_t wall_ms(client_reactor& on) {
  return on.shared().options.world.wall_ms();
}

json::object of_properties(protocol::user_properties_view all) {
  json::object by_name;
  json::array pairs;
  protocol::for_each_user_property(
    all, [&](std::string_view name, std::string_view value) {
      by_name[name] = value;
      pairs.push_back(json::object{{"key", name}, {"value", value}});
    });
  json::object made;
  made["User-Property"] = std::move(by_name);
  if (!pairs.empty())
    made["User-Property-Pairs"] = std::move(pairs);
  return made;
}

json::object of_identity(const auth::identity& known) {
  json::object made{{"clientid", known.client_id},
                    {"peerhost", known.peer->address()},
                    {"peername", known.peer->to_string()}};
  if (known.user_name)
    made["username"] = known.shown_user_name();
  if (known.attributes != nullptr && !known.attributes->empty()) {
    auto& attributes = made["client_attrs"].emplace_object();
    for (const auto& entry : known.attributes->entries())
      attributes[entry.first] = entry.second;
  }
  return made;
}

json::object of_client(const client_link& who) {
  return of_identity(who.identity());
}

json::object of_connection(const connection& who) {
  auto made = of_client(who);
  made["sockname"] = who.local().to_string();
  made["proto_name"] =
    who.version() == protocol_version::mqtt_3_1 ? "MQIsdp" : "MQTT";
  made["proto_ver"] = static_cast<int>(who.version());
  return made;
}

json::object of_login(client_reactor& on, const connection& who,
                      const login& how) {
  const auto& said = how.said();
  auto made = of_connection(who);
  made["keepalive"] = said.keep_alive;
  made["clean_start"] = said.clean_start;
  made["expiry_interval"] = said.expiry_interval;
  const auto accepted_ms = who.connected_at_ms(); // 0 if the login is refused
  made["connected_at"] = accepted_ms != 0 ? accepted_ms : wall_ms(on);
  auto properties = of_properties(said.user_properties);
  if (said.version == protocol_version::mqtt_5_0) {
    properties["Session-Expiry-Interval"] = said.expiry_interval;
    properties["Receive-Maximum"] = said.receive_maximum;
  }
  made["conn_props"] = std::move(properties);
  return made;
}

/// A shared subscription has its group among the options, as in EMQX's hooks.
json::object of_filter_request(const client_link& who, std::string_view filter,
                               json::object options) {
  if (const auto parsed = protocol::parse_subscription_filter(filter)) {
    filter = parsed.value().filter;
    if (!parsed.value().share_name.empty())
      options["share"] = parsed.value().share_name;
  }
  auto facts = of_client(who);
  facts["topic"] = filter;
  facts["opts"] = std::move(options);
  return facts;
}

/// As with EMQX, there are no events about what the node tells of itself.
bool is_told_of(const protocol::message& what) {
  return !what.topic().starts_with("$SYS/");
}

} // namespace

// ---- messages --------------------------------------------------------------

void report_delivered(client_reactor& on, const client_link& to,
                      const protocol::message& what, protocol::qos level) {
  if (!is_told_of(what))
    return;
  auto facts = of_client(to);
  add_message(on, what, facts);
  facts["qos"] = static_cast<int>(level);
  report(on, rule_event::message_delivered, facts, &what);
}

void report_acked(client_reactor& on, const client_link& by,
                  const protocol::outbound& what,
                  const protocol::ack_packet& ack) {
  if (!is_told_of(*what.message))
    return;
  auto facts = of_client(by);
  add_message(on, *what.message, facts);
  facts["qos"] = static_cast<int>(what.qos);
  facts["puback_props"] = of_properties(ack.user_properties);
  report(on, rule_event::message_acked, facts, what.message.get());
}

void report_refused(client_reactor& on, const client_link& who,
                    const protocol::publish_packet& what, reason_code why) {
  const auto from = origin_of(on, who, what.dup);
  const auto made =
    protocol::message::make({.topic = what.topic,
                             .payload = what.payload,
                             .properties = what.properties,
                             .qos = what.qos,
                             .retain = what.retain,
                             .received_at = on.shared().message_time(on.now()),
                             .origin = from});
  report_failed(on, on.rules(), rule_event::message_dropped, *made,
                word_of(why));
}

void report_undelivered(client_reactor& on, const client_link& to,
                        std::string_view client_id,
                        const protocol::message& what,
                        protocol::drop_reason why) {
  if (!is_told_of(what))
    return;
  auto facts = of_client(to);
  facts["clientid"] = client_id; // the connection may have ended
  add_message(on, what, facts);
  facts["reason"] = name_of(why);
  report(on, rule_event::delivery_dropped, facts, &what);
}

// ---- clients ---------------------------------------------------------------

void report_connected(client_reactor& on, const connection& who,
                      const login& how, shard::presence_command& start) {
  auto facts = of_login(on, who, how);
  facts["is_bridge"] = how.said().bridge;
  if (!who.mount().empty())
    facts["mountpoint"] = who.mount().prefix();
  add_event(on, rule_event::client_connected, facts, start);
}

void report_connack(client_reactor& on, const connection& who, const login& how,
                    reason_code answer) {
  auto facts = of_login(on, who, how);
  facts["reason_code"] = answer_word_of(answer);
  report(on, rule_event::client_connack, facts);
}

void report_disconnected(client_reactor& on, const connection& who,
                         std::string_view reason,
                         protocol::user_properties_view properties,
                         shard::presence_command& end) {
  auto facts = of_connection(who);
  facts["reason"] = reason;
  facts["disconn_props"] = of_properties(properties);
  facts["connected_at"] = who.connected_at_ms();
  facts["disconnected_at"] = wall_ms(on);
  add_event(on, rule_event::client_disconnected, facts, end);
}

void report_lost(client_reactor& on, std::string_view node,
                 shard::presence_command& end) {
  json::object facts{{"clientid", end.client_id},
                     {"node", node},
                     {"reason", end.reason},
                     {"disconnected_at", wall_ms(on)}};
  if (!end.user_name.empty())
    facts["username"] = end.user_name;
  if (end.connection.connected_at_ms != 0)
    facts["connected_at"] = end.connection.connected_at_ms;
  if (const auto peer = net::endpoint::parse(end.connection.peer)) {
    facts["peerhost"] = peer->address();
    facts["peername"] = end.connection.peer;
  }
  facts["disconn_props"] = of_properties({});
  add_event(on, rule_event::client_disconnected, facts, end);
}

void report_ping(client_reactor& on, const connection& who) {
  auto facts = of_connection(who);
  if (const auto x = who.describe()) {
    facts["keepalive"] = x->keep_alive;
    facts["clean_start"] = x->clean_start;
    facts["expiry_interval"] = x->expiry_interval;
  }
  report(on, rule_event::client_ping, facts);
}

void report_authentication(client_reactor& on, const connection& who,
                           const login& how, reason_code answer) {
  const auto& as = how.account();
  auto facts = of_client(who);
  facts["reason_code"] = answer_word_of(answer);
  facts["is_superuser"] = as.superuser;
  facts["is_anonymous"] =
    answer == reason_code::success && !as.by && !as.exchange;
  report(on, rule_event::authentication, facts);
}

void report_authorization(client_reactor& on, const auth::identity& who,
                          const auth::request& what, auth::decision answer,
                          std::string_view by) {
  auto facts = of_identity(who);
  facts["topic"] = what.topic;
  facts["action"] =
    what.what == auth::action::publish ? "publish" : "subscribe";
  facts["authz_source"] = by.empty() ? "cache" : by;
  facts["result"] = answer == auth::decision::allow ? "allow" : "deny";
  report(on, rule_event::authorization, facts);
}

void report_subscribed(client_reactor& on, const client_link& who,
                       std::string_view filter, protocol::qos granted,
                       protocol::user_properties_view properties) {
  auto facts = of_client(who);
  facts["topic"] = filter;
  facts["qos"] = static_cast<int>(granted);
  facts["sub_props"] = of_properties(properties);
  report(on, rule_event::session_subscribed, facts);
}

void report_unsubscribed(client_reactor& on, const client_link& who,
                         std::string_view filter, protocol::qos had,
                         protocol::user_properties_view properties) {
  auto facts = of_client(who);
  facts["topic"] = filter;
  facts["qos"] = static_cast<int>(had);
  facts["unsub_props"] = of_properties(properties);
  report(on, rule_event::session_unsubscribed, facts);
}

void report_subscribe_request(client_reactor& on, const client_link& who,
                              const protocol::subscription_request& asked,
                              reason_code answer, bool is_new) {
  const bool is_granted = static_cast<unsigned>(answer) < 0x80;
  json::object options;
  options["qos"] = is_granted ? static_cast<int>(answer)
                              : static_cast<int>(asked.options.maximum_qos);
  options["nl"] = static_cast<int>(asked.options.no_local);
  options["rap"] = static_cast<int>(asked.options.retain_as_published);
  options["rh"] = static_cast<int>(asked.options.handling);
  auto facts = of_filter_request(who, asked.filter, std::move(options));
  facts["reason_code"] =
    answer_word_of(is_granted ? reason_code::success : answer);
  facts["is_new"] = is_new;
  report(on, rule_event::client_subscribe, facts);
}

void report_unsubscribe_request(client_reactor& on, const client_link& who,
                                std::string_view filter) {
  report(on, rule_event::client_unsubscribe,
         of_filter_request(who, filter, {}));
}

void report_terminated(client_reactor& on, const auth::identity& who,
                       std::string_view reason) {
  json::object facts{{"clientid", who.client_id}, {"reason", reason}};
  if (who.user_name)
    facts["username"] = who.shown_user_name();
  report(on, rule_event::session_terminated, facts);
}

// ---- the node --------------------------------------------------------------

void report_alarm(client_shared& node, const alarm& what) {
  auto& on = *node.reactors.front();
  on.post([&on, what] {
    const bool active = what.deactivated_ms == 0;
    const auto event =
      active ? rule_event::alarm_activated : rule_event::alarm_deactivated;
    if (!on.rules_want(event))
      return;
    json::object details;
    for (const auto& [name, value] : what.details)
      details[name] = value;
    // As EMQX has it: times in microseconds.
    json::object facts{{"name", what.name},
                       {"message", what.message},
                       {"details", std::move(details)},
                       {"activated_at", what.activated_ms * 1'000}};
    if (!active)
      facts["deactivated_at"] = what.deactivated_ms * 1'000;
    on.rules().happened(on, event, what.name, json::serialize(facts), nullptr);
  });
}

} // namespace troupe::actors
