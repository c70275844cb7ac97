#include "rules/sinks/input/input_kinds.hpp"

#include "actors/rules/rule_taps.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::rules::sinks {

namespace {

using actors::rule_event;
using names = std::vector<std::string_view>;

names columns(std::initializer_list<names> parts) {
  names all;
  for (const auto& some : parts)
    all.insert(all.end(), some.begin(), some.end());
  all.insert(all.end(), {"event", "timestamp", "node", "metadata"});
  return all;
}

input_kind event(rule_event what, std::string_view name, std::string_view en,
                 std::string_view zh, std::initializer_list<names> parts) {
  return {what, actors::topic_of(what), name, en, zh, columns(parts)};
}

std::vector<input_kind> make_kinds() {
  const names client{"clientid", "username", "peerhost", "peername",
                     "client_attrs"};
  const names message{"id",       "payload", "topic",
                      "qos",      "flags",   "publish_received_at",
                      "pub_props"};
  const names publisher{"from_clientid", "from_username"};
  const names socket{"sockname", "proto_name", "proto_ver"};
  const names terms{"keepalive", "clean_start", "expiry_interval"};
  const names login{"conn_props", "connected_at"};
  const names alarm{"name", "details", "message", "activated_at"};
  const names device{"clientid",   "name",      "kind",    "group",
                     "group_id",   "namespace", "enabled", "version",
                     "attributes", "status",    "address", "connected_at"};
  const names absence{"disconnected_at", "reason"};
  const names receipt{"id",    "clientid", "namespace",  "topic",
                      "state", "reason",   "created_at", "finished_at"};
  const names audit{"id",     "kind",     "at",       "who",    "namespace",
                    "from",   "method",   "path",     "before", "after",
                    "detail", "device",   "receipt",  "status", "count",
                    "chain",  "sequence", "previous", "hash",   "entry"};
  const names record{"id", "topic", "key", "value", "headers", "offset", "ts"};
  return {
    {std::nullopt, "$events/message_publish", "message.publish",
     "Message published", "消息发布", columns({message, client})},
    {std::nullopt, "$bridges/mqtt:*", "$bridges/mqtt:*", "Message of a source",
     "来自数据源的消息",
     columns({{"id", "payload", "server", "topic", "qos", "dup", "retain",
               "pub_props", "message_received_at"}})},
    {std::nullopt, "$bridges/kafka_consumer:*", "$bridges/kafka_consumer:*",
     "Record of a Kafka source", "来自 Kafka 数据源的记录",
     columns({record, {"partition", "ts_type"}})},
    {std::nullopt, "$bridges/rocketmq:*", "$bridges/rocketmq:*",
     "Message of a RocketMQ source", "来自 RocketMQ 数据源的消息",
     columns({record, {"broker", "queue", "tag"}})},
    event(rule_event::message_delivered, "message.delivered",
          "Message delivered", "消息已投递", {message, publisher, client}),
    event(rule_event::message_acked, "message.acked", "Message acknowledged",
          "消息已确认", {message, publisher, client, {"puback_props"}}),
    event(rule_event::message_dropped, "message.dropped", "Message dropped",
          "消息被丢弃", {message, client, {"reason"}}),
    event(rule_event::delivery_dropped, "delivery.dropped", "Delivery dropped",
          "投递被丢弃", {message, publisher, client, {"reason"}}),
    event(rule_event::client_connected, "client.connected", "Client connected",
          "客户端已连接",
          {client, socket, terms, login, {"mountpoint"}, {"is_bridge"}}),
    event(rule_event::client_disconnected, "client.disconnected",
          "Client disconnected", "客户端已断开",
          {client,
           socket,
           {"reason", "disconn_props", "connected_at", "disconnected_at"}}),
    event(rule_event::client_connack, "client.connack", "CONNECT answered",
          "连接已应答", {client, socket, terms, login, {"reason_code"}}),
    event(rule_event::client_ping, "client.ping", "PINGREQ received",
          "收到心跳", {client, socket, terms}),
    event(rule_event::authentication, "client.check_authn_complete",
          "Authentication decided", "认证完成",
          {client, {"reason_code", "is_superuser", "is_anonymous"}}),
    event(rule_event::authorization, "client.check_authz_complete",
          "Authorization decided", "授权完成",
          {client, {"topic", "action", "authz_source", "result"}}),
    event(rule_event::session_subscribed, "session.subscribed",
          "Client subscribed", "已订阅",
          {client, {"topic", "qos", "sub_props"}}),
    event(rule_event::session_unsubscribed, "session.unsubscribed",
          "Client unsubscribed", "已取消订阅",
          {client, {"topic", "qos", "unsub_props"}}),
    event(rule_event::client_subscribe, "client.subscribe",
          "SUBSCRIBE received", "收到订阅请求",
          {client, {"topic", "opts", "reason_code", "is_new"}}),
    event(rule_event::client_unsubscribe, "client.unsubscribe",
          "UNSUBSCRIBE received", "收到取消订阅请求",
          {client, {"topic"}, {"opts"}}),
    event(rule_event::session_terminated, "session.terminated", "Session ended",
          "会话已结束", {names{"clientid", "username", "reason"}}),
    event(rule_event::alarm_activated, "alarm.activated", "Alarm raised",
          "告警触发", {alarm}),
    event(rule_event::alarm_deactivated, "alarm.deactivated", "Alarm cleared",
          "告警解除", {alarm, {"deactivated_at"}}),
    event(rule_event::validation_failed, "schema.validation_failed",
          "Schema validation failed", "Schema 验证失败",
          {message, client, {"validation"}, {"reason"}}),
    event(rule_event::device_online, "device.online", "Device online",
          "设备上线", {device, absence}),
    event(rule_event::device_offline, "device.offline", "Device offline",
          "设备离线", {device, absence}),
    event(rule_event::device_missing, "device.missing", "Device missing",
          "设备失联", {device, absence}),
    event(rule_event::device_changed, "device.changed", "Device changed",
          "设备变更", {device, {"change"}}),
    event(rule_event::receipt_finished, "receipt.finished", "Receipt finished",
          "回执已有结果", {receipt}),
    event(rule_event::audit_recorded, "audit.recorded", "Audit entry recorded",
          "审计记录已写入", {audit}),
  };
}

[[noreturn]] void refuse(std::string_view filter, const std::string& why) {
  throw std::invalid_argument{"FROM " + protocol::json_string(filter)
                              + " can never match: " + why};
}

actors::rule_events events_of(std::string_view filter) {
  actors::rule_events found = 0;
  std::string all;
  for (const auto& x : input_kinds()) {
    if (!x.event)
      continue;
    // Stored rules with `$events/#` do not hold the events about devices, and
    // the same SQL has to mean the same in a new rule.
    const bool is_eligible =
      (!x.is_about_devices() || filter.starts_with("$events/device"))
      && (!x.is_about_audit() || filter.starts_with("$events/audit"))
      && (!x.is_about_receipts() || filter.starts_with("$events/receipt"))
      && ((actors::bit_of(*x.event) & actors::web_hook_events) == 0
          || !protocol::has_wildcard(filter));
    if (is_eligible
        && (protocol::matches(filter, x.topic)
            || filter == "$events/" + x.type()))
      found |= actors::bit_of(*x.event);
    (all += all.empty() ? "" : ", ") += x.topic;
  }
  if (found == 0)
    refuse(filter, "the events are " + all);
  return found;
}

} // namespace

std::string input_kind::type() const {
  std::string made{name};
  std::replace(made.begin(), made.end(), '.', '_');
  return made;
}

std::span<const input_kind> input_kinds() {
  static const auto all = make_kinds();
  return all;
}

const input_kind& message_kind() { return input_kinds()[0]; }

const input_kind& source_kind(std::string_view subject) {
  for (const auto& x : input_kinds())
    if (x.is_source()
        && subject.starts_with(x.topic.substr(0, x.topic.find('*'))))
      return x;
  return input_kinds()[1];
}

const input_kind& kind_of_copy(std::string_view subject) {
  if (subject.starts_with(source_prefix))
    return source_kind(subject);
  for (const auto& x : input_kinds())
    if (x.topic == subject)
      return x;
  return message_kind();
}

inputs::inputs(std::span<const std::string> from) {
  constexpr std::size_t most = 100;
  if (from.size() > most)
    throw std::invalid_argument{"FROM has more than " + std::to_string(most)
                                + " filters: use wildcards, or several rules"};
  for (const auto& x : from) {
    const auto first = x.substr(0, x.find('/'));
    if (first == "$events")
      events |= events_of(x);
    else if (first == "$bridges" || first == "$sources")
      sources.push_back("$bridges" + x.substr(first.size()));
    else if (first == "$share" || first == "$queue" || first == "$exclusive"
             || first == "$delayed")
      refuse(x, "no message has that topic; leave the prefix out");
    else
      topics.push_back(x);
  }
}

std::vector<devices::device_event> inputs::device_events() const {
  std::vector<devices::device_event> found;
  auto bit = actors::bit_of(rule_event::device_online);
  for (const auto one : devices::device_events) {
    if ((events & bit) != 0)
      found.push_back(one);
    bit <<= 1U;
  }
  return found;
}

bool inputs::reads(const input_kind& kind, std::string_view subject) const {
  if (kind.event)
    return (events & actors::bit_of(*kind.event)) != 0;
  const auto& filters = kind.is_source() ? sources : topics;
  return std::any_of(filters.begin(), filters.end(), [&](const auto& x) {
    return protocol::matches(x, subject);
  });
}

} // namespace troupe::rules::sinks
