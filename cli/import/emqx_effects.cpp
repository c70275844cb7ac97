#include "cli/import/emqx_effects.hpp"

#include "cli/import/emqx_values.hpp"

#include <array>

namespace troupe::cli {

namespace {

/// @param words  separated by spaces
bool has_listed_word(std::string_view words, std::string_view word) {
  return !word.empty()
         && (' ' + std::string{words} + ' ').find(' ' + std::string{word} + ' ')
              != std::string::npos;
}

/// A setting that is carried over, and does not do quite the same here.
struct other_effect {
  const char* key;
  std::string_view same_values; ///< with these there is no difference
  const char* text;
};

constexpr auto other_effects = std::to_array<other_effect>({
  {"auth.acl.deny_action", "ignore",
   "disconnects only for a denied PUBLISH; a denied subscription is refused"},
  {"auth.acl.sees_delayed_prefix", "",
   "lets a client that may publish to $delayed/1/TOPIC reach TOPIC even if the "
   "ACL denies that, as in EMQX 4; remove it unless ACL rules name $delayed"},
  {"auto_subscribe.topics", "",
   "skips an entry for a client whose ID or user name would put +, # or / into "
   "it"},
  {"delayed.enable", "true",
   "= false refuses messages to $delayed/, which disconnects an MQTT 3 client "
   "above QoS 0; EMQX treats them as ordinary messages"},
  {"delayed.enable", "false",
   "takes only delays of up to 49 days, whereas EMQX also takes a Unix time"},
  {"delayed.max_delayed_messages", "0",
   "refuses further messages, which disconnects an MQTT 3 client above QoS 0"},
  {"durable.max_age", "",
   "stands for message_retention_period, and also deletes the messages that "
   "wait for a rule's action"},
  {"flapping_detect.enable", "false", "counts disconnections on each node"},
  {"mqtt.keepalive_multiplier", "",
   "is an exact limit here, whereas EMQX checks at intervals; raise it if "
   "devices send their pings late"},
  {"mqtt.max_awaiting_rel", "infinity",
   "limits only MQTT 5 clients, and lowers their Receive Maximum"},
  {"mqtt.max_mqueue_len", "infinity",
   "drops the oldest messages of a slow clean session; remove it to lose none. "
   "A returning client gets all stored messages, unless durable.max_bytes or "
   "durable.max_age is set"},
  {"mqtt.max_topic_alias", "0",
   "is lowered to fit mqtt.max_topic_alias_bytes, by default to 16"},
  {"mqtt.offline_qos0", "",
   "stands for mqueue_store_qos0, except for shared subscriptions. It writes "
   "the QoS 0 messages of durable sessions to the disk; remove it if no client "
   "needs them after a reconnect"},
  {"mqtt.retry_interval", "infinity",
   "applies only to MQTT 3 clients, because MQTT 5 forbids such resends"},
  {"mqtt.server_keepalive", "disabled", "applies only to MQTT 5 clients"},
  {"mqtt.shared_subscription_strategy", "",
   "chooses only among connected members, and messages wait while those are "
   "full"},
  {"mqtt.upgrade_qos", "false",
   "does not raise the QoS of messages that a session reads from storage"},
  {"retainer.enable", "true",
   "= false also tells MQTT 5 clients that RETAIN is not available"},
});

/// Settings that are read without being used, although clients or targets can
/// notice them.
struct missing_effect {
  std::string_view sections; ///< the first part of the key, in EMQX 4 and 5
  std::string_view names;    ///< its last part
  std::string_view same_values;
  const char* instead;
};

constexpr std::string_view listener_sections = "listener listeners";
constexpr std::string_view outbound_sections =
  "actions auth authentication authorization bridges connectors sources web";

constexpr auto missing_effects = std::to_array<missing_effect>({
  {listener_sections, "client_renegotiation reuse_sessions session_tickets", "",
   "the listener has this broker's defaults for TLS sessions"},
  {outbound_sections, "ciphers depth partial_chain tls_versions versions",
   "false", "outgoing TLS has this broker's defaults"},
  {outbound_sections, "max_retries retry_interval retry_times", "",
   "an action repeats a request until it is answered, and a back end reports a "
   "failure"},
  {outbound_sections, "max_buffer_bytes per_partition_limit request_ttl",
   "infinity", "messages wait on the disk until the target takes them"},
  {outbound_sections, "required_acks wait_for_publish_confirmations",
   "all_isr true",
   "an action always waits for the target's full acknowledgement"},
  {outbound_sections, "partitions_limit", "all_partitions",
   "all partitions are used"},
  {outbound_sections, "clean_start static_clientids undefined_vars_as_null", "",
   "see docs/reference/connectors.md"},
  {"auth", "encoding signature_format", "raw utf8",
   "check that logins still succeed"},
  {"retainer", "storage_type", "disc disc_only",
   "retained messages survive a restart"},
});

void review_carried_settings(import_draft& into, const import_place& at) {
  const auto plain_value = [&into](const char* key) {
    auto value = into.value_of(key);
    std::erase(value, '"');
    return value;
  };
  // EMQX 4 also writes 0 for "no limit" and "never".
  for (const auto* key :
       {"mqtt.max_mqueue_len", "mqtt.retry_interval",
        "retainer.max_payload_size", "sys_topics.sys_heartbeat_interval",
        "sys_topics.sys_msg_interval"})
    for (const auto& own :
         config::meaning_in_emqx(key, plain_value(key)).settings)
      into.set_text(own.key, own.value, into.origin_of(key), if_refused::omit);
  for (const auto& effect : other_effects)
    if (into.has(effect.key)
        && !has_listed_word(effect.same_values, plain_value(effect.key)))
      into.leave_out(into.origin_of(effect.key),
                     std::string{effect.key} + ' ' + effect.text);
  into.leave_out(
    at, "the tuning of Erlang, log files, socket buffers, pools and health "
        "checks has no effect here. Read docs/reference/emqx-differences.md "
        "for all known differences");
}

/// Looks at the setting, or at all settings below it.
void review_unused_setting(import_draft& into, const std::string& key,
                           const hocon_value& value) {
  const auto section = key.substr(0, key.find('.'));
  const auto name = key.substr(key.rfind('.') + 1);
  // The keys of a request are the user's own.
  if (is_off(value.find("enable")) || name == "body" || name == "headers")
    return;
  for (const auto& member : value.members)
    review_unused_setting(into, key + '.' + member.key, member.value);
  for (const auto& item : value.items)
    if (item.what == hocon_value::kind::object)
      review_unused_setting(into, key, item);
  if (value.text.empty() && value.items.empty())
    return;
  for (const auto& effect : missing_effects)
    if (has_listed_word(effect.sections, section)
        && has_listed_word(effect.names, name)
        && !has_listed_word(effect.same_values, value.text))
      into.leave_out(place_of(value),
                     key + " has no effect: " + effect.instead);
}

} // namespace

void review_emqx_effects(import_draft& into, const hocon_value& conf) {
  review_carried_settings(into, {*conf.file});
  for (const auto& section : conf.members)
    review_unused_setting(into, section.key, section.value);
  if (const auto* zones = conf.find("zones"))
    for (const auto& zone : zones->members)
      for (const auto& part : zone.value.members)
        if (part.key != "mqtt")
          into.leave_out(
            place_of(part.value),
            "zones." + zone.key + '.' + part.key
              + " has no effect: only a zone's section mqtt is read");
}

void review_emqx4_effects(import_draft& into, const emqx4_conf& conf,
                          const import_place& at) {
  review_carried_settings(into, at);
  for (const auto& setting : conf.all())
    review_unused_setting(into, setting.first, setting.second);
}

} // namespace troupe::cli
