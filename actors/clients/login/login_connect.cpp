// What a CONNECT says, and the CONNACK that answers it.

#include "actors/clients/connection/end_reasons.hpp"
#include "actors/clients/login/fresh_claims.hpp"
#include "actors/clients/login/login.hpp"
#include "protocol/hash.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <random>

namespace troupe::actors {

using protocol::protocol_version;
using protocol::reason_code;

namespace {

bool exceeds_max_keepalive(std::uint16_t seconds, const mqtt_options& rules) {
  return rules.max_keepalive != 0
         && (seconds == 0 || seconds > rules.max_keepalive);
}

constexpr std::string_view sdk_suffix = "?SDK=";

/// A Client Identifier that no client would choose: 128 random bits.
std::string make_client_id() {
  static constexpr std::string_view digits =
    "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  thread_local std::random_device device;
  std::string made = "auto-";
  for (int i = 0; i < 22; ++i)
    made += digits[device() % digits.size()];
  return made;
}

std::string_view wrong_with_connect(reason_code why) {
  switch (why) {
  case reason_code::unsupported_protocol_version:
    return "unknown MQTT protocol version";
  case reason_code::client_identifier_not_valid:
    return "MQTT 3.1 and a Client Identifier that is empty or, with "
           "mqtt.strict_clientid_length_3_1, longer than 23 characters; or "
           "MQTT 3.1.1 and an empty one without Clean Session";
  default:
    return "malformed CONNECT";
  }
}

} // namespace

login::step login::connect(const protocol::frame& in,
                           const login_surroundings& at) {
  count(at.numbers.connect_received);
  count(at.numbers.client_connect);
  const auto& rules = at.listener.mqtt();
  auto decoded = protocol::decode_connect(in, rules.strict_clientid_length_3_1);
  if (!decoded)
    return malformed(in, decoded.error(), at);
  auto& packet = decoded.value();
  take(packet, rules);
  if (auto found = check(packet, at))
    return std::move(*found);
  if (said_.client_id.empty()) {
    said_.client_id = make_client_id();
    said_.assigned_id = true;
  }
  if (auto found = take_names_of_certificate(at))
    return std::move(*found);
  // The Will belongs to the final Client Identifier, which a certificate may
  // set.
  if (at.listener.options().lenient)
    relax_will(packet.will, rules);
  if (auto found = packet.will ? check_will(*packet.will, rules) : std::nullopt)
    return std::move(*found);
  take_will(packet, at);
  if (auto found = banned(at))
    return std::move(*found);
  // The registry's answer shows whether a device's or a user's lockout applies.
  const bool asks_registry = at.has_devices && may_be_device(packet, at);
  if (auto found = asks_registry ? std::nullopt : locked_out(packet, at))
    return std::move(*found);
  if (at.access.initial_attributes)
    account_->attributes =
      at.access.initial_attributes(identity(at), said_.user_properties);
  if (asks_registry)
    return ask_registry(packet, at);
  return packet.authentication_method ? begin_exchange(packet, at)
                                      : ask_authenticators(packet, at);
}

login::step login::malformed(const protocol::frame& in, reason_code why,
                             const login_surroundings& at) {
  count(at.numbers.malformed);
  // The version may be unknown here; refusals that older clients understand
  // go out in their form [MQTT-3.1.2-1, MQTT-3.1.3-8].
  const bool v5 = in.body.size() > 6 && in.body[6] == 5;
  said_.version =
    v5 ? protocol_version::mqtt_5_0 : protocol_version::mqtt_3_1_1;
  const auto cause = wrong_with_connect(why);
  if (v5 || why == reason_code::unsupported_protocol_version
      || why == reason_code::client_identifier_not_valid)
    return no(why, cause);
  return dismissal{std::string{cause}};
}

void login::take(const protocol::connect_packet& in,
                 const mqtt_options& rules) {
  auto& x = said_;
  x.version = in.version;
  x.client_id = in.client_id;
  x.clean_start = in.clean_start;
  x.bridge = in.bridge;
  x.has_password = in.password.has_value();
  if (in.password)
    password_hash_ =
      protocol::hash64({reinterpret_cast<const char*>(in.password->data()),
                        in.password->size()});
  x.user_properties.assign(in.user_properties.begin(),
                           in.user_properties.end());
  if (in.version == protocol_version::mqtt_5_0)
    x.expiry_interval =
      shard::asked_interval(in.session_expiry_interval.value_or(0));
  else
    x.expiry_interval = in.clean_start ? 0 : rules.session_expiry_interval;
  x.wants_to_stay = x.expiry_interval != 0;
  if (x.expiry_interval > rules.max_session_expiry_interval) {
    x.expiry_interval = rules.max_session_expiry_interval;
    x.expiry_capped = true;
  }
  x.receive_maximum = in.receive_maximum;
  x.wants_response_information = in.request_response_information;
  x.problem_information = in.request_problem_information;
  // A client before MQTT 5.0 cannot be told another one.
  x.keep_alive =
    rules.server_keepalive != 0 && in.version == protocol_version::mqtt_5_0
      ? rules.server_keepalive
      : in.keep_alive;
  if (exceeds_max_keepalive(x.keep_alive, rules))
    x.keep_alive = rules.max_keepalive;
  if (in.maximum_packet_size)
    x.packet_limit = std::size_t{*in.maximum_packet_size};
  x.topic_alias_maximum =
    std::min(in.topic_alias_maximum, rules.max_topic_alias_out);
  // The SDKs of AWS IoT append their version, also if there is no user name.
  if (in.user_name && !in.user_name->starts_with(sdk_suffix))
    account_->user_name =
      in.user_name->substr(0, in.user_name->find(sdk_suffix));
}

login::objection login::check(const protocol::connect_packet& in,
                              const login_surroundings& at) const {
  const auto& rules = at.listener.mqtt();
  constexpr auto oldest = static_cast<std::size_t>(protocol_version::mqtt_3_1);
  if (!at.listener.options().versions.at(static_cast<std::size_t>(in.version)
                                         - oldest))
    return no(reason_code::unsupported_protocol_version,
              "this MQTT version is not among the listener's versions");
  if (at.stopping)
    return no(reason_code::server_unavailable, "the server is shutting down");
  if (at.cut_off && !at.standby)
    return no(reason_code::server_unavailable, why_no_lease(at.disk_faulty));
  if (at.draining || at.standby)
    return drained(at, in.version);
  if (at.overload.level == overload_level::refusing) {
    count(at.numbers.overload_refused);
    if (in.version != protocol_version::mqtt_5_0)
      return no(reason_code::server_unavailable, "the node is overloaded");
    return at.overload.memory_high
             ? no(reason_code::quota_exceeded, "the node is short of memory")
             : no(reason_code::server_busy,
                  "too many messages are queued in the node");
  }
  if (in.client_id.empty() && !rules.empty_clientid_allowed)
    return no(reason_code::client_identifier_not_valid,
              "mqtt.empty_clientid_allowed is false");
  if (in.client_id.size() > rules.max_clientid_len)
    return no(reason_code::client_identifier_not_valid,
              beyond("length of the Client Identifier", in.client_id.size(),
                     "mqtt.max_clientid_len", rules.max_clientid_len));
  // MQTT 3 has no code for this; Mosquitto answers with the same one.
  if (in.version != protocol_version::mqtt_5_0
      && exceeds_max_keepalive(in.keep_alive, rules))
    return no(reason_code::client_identifier_not_valid,
              "the Keep Alive is 0 or exceeds mqtt.max_keepalive");
  return std::nullopt;
}

/// A Will is a publication, and meets what any other meets.
login::objection login::check_will(const protocol::will_message& will,
                                   const mqtt_options& rules) const {
  if (will.retain && !rules.retainer_enable
      && said_.version == protocol_version::mqtt_5_0) // [MQTT-3.2.2-13]
    return no(reason_code::retain_not_supported,
              "Will Retain, but retainer.enable is false");
  protocol::publish_packet as;
  as.topic = will.topic;
  as.qos = will.qos;
  as.retain = will.retain;
  const auto answer = protocol::check_publish(
    as,
    {rules.max_qos_allowed, rules.retain_available, rules.delayed_enable,
     rules.max_topic_levels, said_.client_id},
    true);
  switch (answer.reason) {
  case reason_code::success:
    return std::nullopt;
  case reason_code::qos_not_supported:
    return no(answer.reason, "Will QoS above mqtt.max_qos_allowed");
  case reason_code::retain_not_supported:
    return no(answer.reason, "Will Retain, but mqtt.retain_available is false");
  case reason_code::not_authorized:
    return no(answer.reason,
              "the Will Topic is reserved: below $SYS/, a client may publish "
              "only to $SYS/broker/connection/CLIENTID/state");
  default:
    return no(answer.reason,
              "the Will Topic has more levels than mqtt.max_topic_levels, or "
              "is not an acceptable $delayed topic");
  }
}

void login::relax_will(std::optional<protocol::will_message>& will,
                       const mqtt_options& rules) {
  if (!will)
    return;
  auto found = check_will(*will, rules);
  if (found && found->reason == reason_code::retain_not_supported) {
    will->retain = false;
    said_.deviations.add(protocol::deviation::will_flags);
    found = check_will(*will, rules);
  }
  if (found && found->reason != reason_code::qos_not_supported) {
    will.reset();
    said_.deviations.add(protocol::deviation::denied_will);
  }
}

void login::take_will(const protocol::connect_packet& in,
                      const login_surroundings& at) {
  if (!in.will)
    return;
  protocol::message_options made;
  made.topic = in.will->topic;
  made.payload = in.will->payload;
  made.properties = in.will->properties;
  made.qos = in.will->qos;
  made.retain = in.will->retain;
  made.message_expiry_interval =
    protocol::expiry_of(in.will->message_expiry_interval,
                        at.listener.mqtt().message_expiry_interval);
  made.received_at = at.stored_now;
  made.publisher = protocol::hash64(said_.client_id);
  said_.will = std::make_shared<shard::will_record>();
  said_.will->message = protocol::message::make(made);
  said_.will->delay = std::chrono::seconds{in.will->delay_interval};
}

protocol::connack_packet login::connack(bool session_present,
                                        const mqtt_options& rules) const {
  protocol::connack_packet packet;
  packet.session_present = session_present;
  if (said_.version != protocol_version::mqtt_5_0)
    return packet;
  if (said_.expiry_capped)
    packet.session_expiry_interval = said_.expiry_interval;
  if (const auto told = rules.told_receive_maximum(); told != 65'535)
    packet.receive_maximum = told;
  if (rules.max_qos_allowed < 2)
    packet.maximum_qos = rules.max_qos_allowed;
  if (!rules.retains())
    packet.retain_available = false;
  packet.maximum_packet_size = rules.told_maximum_packet_size();
  if (said_.assigned_id)
    packet.assigned_client_identifier = said_.client_id;
  if (const auto told = rules.told_topic_alias_maximum(); told != 0)
    packet.topic_alias_maximum = told;
  if (!rules.wildcard_subscription)
    packet.wildcard_subscription_available = false;
  if (!rules.shared_subscription)
    packet.shared_subscription_available = false;
  if (rules.server_keepalive != 0
      || (rules.max_keepalive != 0 && said_.keep_alive == rules.max_keepalive))
    packet.server_keep_alive = said_.keep_alive;
  if (said_.wants_response_information && !rules.response_information.empty())
    packet.response_information = rules.response_information;
  if (!method_.empty()) {
    packet.authentication_method = method_;
    if (!final_data_.empty())
      packet.authentication_data = final_data_;
  }
  return packet;
}

} // namespace troupe::actors
