#include "actors/clients/client_news.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/groups/suspect_table.hpp"
#include "actors/clients/login/fresh_claims.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

using protocol::protocol_version;

std::string_view number_of(protocol_version version) {
  return version == protocol_version::mqtt_5_0     ? "5.0"
         : version == protocol_version::mqtt_3_1_1 ? "3.1.1"
                                                   : "3.1";
}

void write_line(client_reactor& on, const client_info& who,
                std::string_view cause, std::string_view text) {
  on.log({.level = log_level::info,
          .cause = cause,
          .text = text,
          .client = who.client_id,
          .peer = who.peer,
          .user = who.user_name,
          .listener = who.listener});
}

/// The topic of `event` if anybody is to have the message, else nothing. A
/// Client Identifier may be too long for a topic.
std::string wanted_topic(client_reactor& on, std::string_view node,
                         std::string_view client_id, std::string_view event) {
  auto made = "$SYS/brokers/" + std::string{node} + "/clients/";
  const auto start = static_cast<std::ptrdiff_t>(made.size());
  // No topic may have wildcards, and subscribers hang up at odd characters. The
  // payload has the true name.
  if (is_odd_topic(client_id))
    made += without_odd_characters(client_id);
  else
    made += client_id;
  std::replace_if(
    made.begin() + start, made.end(),
    [](char c) { return c == '+' || c == '#'; }, '_');
  (made += '/') += event;
  constexpr std::size_t longest = 65'535;
  if (made.size() > longest)
    return {};
  if (on.shared().clustered()) // the index lacks the other nodes' subscribers
    return made;
  // Not by the reactor's own `match`: whoever ends a connection may be on the
  // way of a message and still hold its answer.
  match_result found;
  on.shared().index.match(made, found);
  const bool wanted = found.reactors != 0 || found.durable
                      || !found.groups.empty() || !found.durable_groups.empty();
  return wanted ? made : std::string{};
}

/// What both messages have: a JSON object without its end.
std::string facts_of(client_reactor& on, const connection& who,
                     const client_info& x) {
  using protocol::json_string;
  const auto now = on.shared().options.world.wall_ms();
  return "{\"clientid\":" + json_string(x.client_id)
         + ",\"username\":"
         // Programs written for EMQX know this word for none.
         + json_string(who.user_name() != nullptr ? x.user_name : "undefined")
         + ",\"ipaddress\":" + json_string(who.remote().address())
         + ",\"sockport\":" + std::to_string(who.local().port())
         + ",\"protocol\":\"mqtt\",\"proto_name\":"
         + (x.version == protocol_version::mqtt_3_1 ? "\"MQIsdp\"" : "\"MQTT\"")
         + ",\"proto_ver\":" + std::to_string(static_cast<int>(x.version))
         + ",\"connected_at\":" + std::to_string(who.connected_at_ms())
         + ",\"ts\":" + std::to_string(now);
}

} // namespace

void client_news::set(const client_news_options& to) noexcept {
  log_ = to.log;
  connected_ = to.connected;
  disconnected_ = to.disconnected;
  qos_ = to.qos;
}

bool client_news::is_stored(const client_reactor& on) const noexcept {
  return qos_.load() != protocol::qos::at_most_once || on.mqtt().offline_qos0;
}

bool client_news::is_stored_now(client_reactor& on) const noexcept {
  return is_stored(on)
         && !on.shared().disk_full.load(std::memory_order_relaxed);
}

void client_news::note_lease(protocol::time_point asked) noexcept {
  // The shard corrects the hooks after a shorter silence.
  constexpr auto span = owner_patience - std::chrono::milliseconds{500};
  // After a silence, the fences may arrive behind the first answer.
  if (asked < std::exchange(last_lease_, asked) + span)
    current_until_.store(asked + span, std::memory_order_relaxed);
}

void client_news::add(client_reactor& on, std::string_view topic,
                      std::string_view payload,
                      shard::presence_command& report) const {
  protocol::message_options made;
  made.topic = topic;
  made.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()),
                  payload.size()};
  made.qos = is_stored_now(on) ? qos_.load() : protocol::qos::at_most_once;
  on.shared().stamp(made, on.clock().next_acceptance());
  report.events.emplace_back().message = protocol::message::make(made);
}

void client_news::connected(client_reactor& on, const connection& who,
                            bool session_present,
                            shard::presence_command& report) {
  const auto lines = log_.load(std::memory_order_relaxed);
  const bool tells = connected_.load(std::memory_order_relaxed);
  if (lines != client_lines::all && !tells)
    return;
  const auto x = who.describe();
  if (!x)
    return;
  if (lines == client_lines::all)
    write_line(
      on, *x, "client.connected",
      "MQTT " + std::string{number_of(x->version)} + ", Keep Alive "
        + std::to_string(x->keep_alive) + " s, "
        + (session_present ? "its session is resumed" : "a new session"));
  if (!tells)
    return;
  if (auto topic =
        wanted_topic(on, on.shared().options.name, x->client_id, "connected");
      !topic.empty())
    add(on, topic,
        facts_of(on, who, *x)
          + ",\"connack\":0,\"keepalive\":" + std::to_string(x->keep_alive)
          + ",\"clean_start\":" + (x->clean_start ? "true" : "false")
          + ",\"expiry_interval\":" + std::to_string(x->expiry_interval) + '}',
        report);
}

void client_news::disconnected(client_reactor& on, const connection& who,
                               const ending& why,
                               shard::presence_command& report) {
  const auto lines = log_.load(std::memory_order_relaxed);
  const bool writes = lines == client_lines::all
                      || (lines == client_lines::dropped && !why.by_client);
  const bool tells = disconnected_.load(std::memory_order_relaxed);
  if (!writes && !tells)
    return;
  const auto x = who.describe();
  if (!x)
    return;
  if (writes)
    write_line(on, *x,
               why.by_client ? std::string{"client.disconnected"}
                             // Each reason has its rate.
                             : "client.dropped." + std::string{why.word},
               why.text);
  if (!tells)
    return;
  if (auto topic = wanted_topic(on, on.shared().options.name, x->client_id,
                                "disconnected");
      !topic.empty())
    add(on, topic,
        facts_of(on, who, *x) + ",\"reason\":" + protocol::json_string(why.word)
          + ",\"disconnected_at\":"
          + std::to_string(on.shared().options.world.wall_ms()) + '}',
        report);
}

std::string client_news::disconnected_topic(client_reactor& on,
                                            std::string_view client_id) const {
  return disconnected_.load(std::memory_order_relaxed)
           ? wanted_topic(on, on.shared().options.name, client_id,
                          "disconnected")
           : std::string{};
}

bool client_news::may_keep_end(client_reactor& on,
                               std::string_view client_id) const {
  if (on.shared().clustered())
    return disconnected_.load(std::memory_order_relaxed);
  const auto topic = is_stored(on) ? disconnected_topic(on, client_id) : "";
  match_result found;
  if (!topic.empty())
    on.shared().index.match(topic, found);
  return found.durable || !found.durable_groups.empty();
}

void client_news::lost(client_reactor& on, std::string_view node,
                       shard::presence_command& report) {
  using protocol::json_string;
  if (!disconnected_.load(std::memory_order_relaxed))
    return;
  const auto topic = wanted_topic(on, node, report.client_id, "disconnected");
  if (topic.empty())
    return;
  const auto time = std::to_string(on.shared().options.world.wall_ms());
  const auto since = report.connection.connected_at_ms;
  add(on, topic,
      "{\"clientid\":" + json_string(report.client_id) + ",\"username\":"
        + json_string(report.user_name.empty() ? "undefined" : report.user_name)
        + (since != 0 ? ",\"connected_at\":" + std::to_string(since) : "")
        + ",\"protocol\":\"mqtt\",\"ts\":" + time + ",\"reason\":"
        + json_string(report.reason) + ",\"disconnected_at\":" + time + '}',
      report);
}

} // namespace troupe::actors
