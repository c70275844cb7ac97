#include "rules/sinks/input/trial.hpp"

#include "protocol/topic.hpp"
#include "rules/sinks/input/input_kinds.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/statement.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <thread>

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;

/// Of columns that people like to change for a test.
const json::object& chosen_samples(const input_kind& kind) {
  static const auto of_devices = json::parse(R"({
    "clientid": "atm-3", "name": "atm-3", "kind": "atm", "status": "offline",
    "group": "east/outlet-17", "reason": "keepalive_timeout",
    "change": "updated"})");
  static const auto of_receipts = json::parse(R"({
    "clientid": "atm-3", "topic": "cmd/atm-3", "state": "discarded",
    "reason": "session_expired"})");
  static const auto of_audit = json::parse(R"({
    "kind": "command", "at": "2026-07-01T12:00:00.000Z", "who": "user ann",
    "from": "192.0.2.7", "method": "POST", "path": "/publish", "before": {},
    "after": {}, "detail": "cmd/atm-3", "device": "atm-3", "status": 200,
    "receipt": "0003A1B2C3D4E5F60718293A4B5C6D7E", "count": 1,
    "entry": "{\"kind\":\"command\"}",
    "chain": "command", "sequence": 17, "previous": "5d41", "hash": "7d79"})");
  if (kind.is_about_audit())
    return of_audit.get_object();
  if (kind.is_about_receipts())
    return of_receipts.get_object();
  static const auto all = json::parse(R"({
    "clientid": "atm-3", "username": "bj", "from_clientid": "center",
    "from_username": "backend", "topic": "t/a", "qos": 1,
    "payload": "{\"temp\":31.5}", "peerhost": "192.0.2.7", "reason": "normal",
    "reason_code": "success", "action": "publish", "result": "allow",
    "key": "atm-3", "value": "{\"command\":\"reboot\"}",
    "validation": "readings",
    "name": "disk_low", "message": "the disk is getting full"})");
  return (kind.is_about_devices() ? of_devices : all).get_object();
}

const json::object& other_samples() {
  static const auto all = json::parse(R"({
    "id": "0000018bcfe5687b5d41402abc4b2a76", "peername": "192.0.2.7:50412",
    "sockname": "192.0.2.1:1883", "server": "192.0.2.9:1883", "node": "troupe",
    "flags": {"retain": false, "dup": false}, "dup": false, "retain": false,
    "proto_name": "MQTT", "proto_ver": 5, "keepalive": 60, "clean_start": true,
    "expiry_interval": 0, "is_bridge": false, "is_superuser": false,
    "is_anonymous": false, "authz_source": "file", "client_attrs": {},
    "group_id": 170000017, "namespace": "", "enabled": true, "version": 1,
    "attributes": {"model": "X200"}, "address": "192.0.2.7",
    "headers": {}, "offset": 17, "partition": 0, "ts_type": "create",
    "broker": "broker-a", "queue": 0, "tag": "command",
    "opts": {"qos": 1, "nl": 0, "rap": 0, "rh": 0}, "is_new": true,
    "details": {}, "metadata": {"rule_id": "test"}})");
  return all.get_object();
}

json::object sample_of(const input_kind& kind, std::int64_t now_ms) {
  json::object made;
  for (const auto name : kind.columns)
    if (const auto* chosen = chosen_samples(kind).if_contains(name))
      made[name] = *chosen;
    else if (const auto* other = other_samples().if_contains(name))
      made[name] = *other;
    else if (name.ends_with("_props"))
      made[name].emplace_object()["User-Property"].emplace_object();
    else if (name.ends_with("_at") || name == "timestamp" || name == "ts")
      made[name] = name.ends_with("activated_at") ? now_ms * 1'000 : now_ms;
  made["event"] = kind.name;
  return made;
}

/// As `event_type` says; without it, what the rule reads.
const input_kind& kind_for(const json::object& context, const inputs& from) {
  const auto* said = context.if_contains("event_type");
  if (said == nullptr) {
    for (const auto& x : input_kinds())
      if (from.topics.empty() && x.event && from.reads(x, {}))
        return x;
    return from.topics.empty() && !from.sources.empty()
             ? source_kind(from.sources.front())
             : message_kind();
  }
  std::string all;
  for (const auto& x : input_kinds()) {
    if (said->is_string() && said->get_string() == x.type())
      return x;
    all += (all.empty() ? "" : ", ") + x.type();
  }
  throw std::invalid_argument{"context.event_type has to be one of " + all};
}

bool reads(const inputs& from, const input_kind& kind,
           const json::object& context) {
  if (kind.event)
    return from.reads(kind, {});
  if (kind.is_source())
    return !from.sources.empty();
  const auto* topic = context.if_contains("topic");
  if (topic == nullptr)
    return !from.topics.empty();
  if (!topic->is_string()
      || !protocol::is_valid_topic_name(topic->get_string()))
    throw std::invalid_argument{
      "context.topic has to be a topic name, without wildcards"};
  return from.reads(kind, topic->get_string());
}

/// Boost.JSON would round a long number, so it is shown as a string of its
/// digits.
json::value shown_output(sql::value x) {
  if (x.is_array()) {
    json::array items;
    for (const auto item : x.as_array())
      items.push_back(shown_output(item));
    return items;
  }
  if (x.is_map()) {
    json::object members;
    for (const auto& each : x.as_map())
      members[shown_output(sql::value::text(each.key)).as_string()] =
        shown_output(each.value);
    return members;
  }
  if (x.is_long_number())
    return json::string(x.as_text());
  if (x.is_floating())
    return x.as_floating();
  return json::parse(to_json(x));
}

/// Evaluates again while an external registry is being asked.
template <class F>
sql::evaluation when_answered(F&& evaluate) {
  using namespace std::chrono_literals;
  const auto until = std::chrono::steady_clock::now() + 5s;
  for (;; std::this_thread::sleep_for(20ms))
    if (auto done = evaluate();
        done.verdict != sql::verdict::postponed
        || done.postponed_as != sql::not_at_hand::cause::asked_for
        || std::chrono::steady_clock::now() > until)
      return done;
}

} // namespace

json::array describe_inputs() {
  json::array all;
  for (const auto& x : input_kinds()) {
    json::object chosen;
    for (const auto name : x.columns)
      if (const auto* sample = chosen_samples(x).if_contains(name))
        chosen[name] = *sample;
    std::string from{x.event || x.is_source() ? x.topic : "t/#"};
    if (x.is_source())
      from.replace(from.find('*'), 1, "name");
    all.push_back(
      json::object{{"event", x.topic},
                   {"event_type", x.type()},
                   {"title", {{"en", x.title_en}, {"zh", x.title_zh}}},
                   {"columns", json::array(x.columns.begin(), x.columns.end())},
                   {"test_columns", std::move(chosen)},
                   {"sql_example", "SELECT * FROM \"" + from + '"'}});
  }
  return all;
}

std::optional<json::value> test_rule(std::string_view text,
                                     const json::object& context,
                                     const sql::schema_store& schemas) {
  const auto statement = sql::statement::parse(text);
  const inputs from{statement.from()};
  const auto& kind = kind_for(context, from);
  if (!reads(from, kind, context))
    return std::nullopt;

  sql::system_context world{&schemas}; // with a store of its own
  auto columns = sample_of(kind, world.now().time_since_epoch()
                                   / std::chrono::milliseconds{1});
  for (const auto& x : context)
    columns[x.key()] = x.value();
  columns.erase("event_type");
  sql::arena memory;
  const auto input = parse_json(json::serialize(columns), memory);
  if (!input)
    throw std::invalid_argument{"context is nested too deeply"};

  std::vector<sql::value> outputs;
  sql::arena results;
  const auto done = when_answered([&] {
    results.reset();
    return statement.evaluate(sql::map_columns{*input}, world, results,
                              outputs);
  });
  if (done.verdict == sql::verdict::no_result)
    return std::nullopt;
  if (done.verdict != sql::verdict::passed)
    throw std::invalid_argument{done.reason};
  return shown_output(statement.is_foreach() ? sql::value::array(outputs)
                                             : outputs.front());
}

} // namespace troupe::rules::sinks
