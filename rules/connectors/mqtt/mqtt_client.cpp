#include "rules/connectors/mqtt/mqtt_client.hpp"

#include "rules/connectors/rendering.hpp"

#include <openssl/rand.h>

namespace troupe::rules::connectors {
namespace {

using namespace std::chrono_literals;
using protocol::packet_type;
using protocol::reason_code;

outcome::kind kind_of(reason_code code) {
  switch (code) {
  case reason_code::topic_name_invalid:
  case reason_code::packet_too_large:
  case reason_code::payload_format_invalid:
    return outcome::kind::rejected;
  case reason_code::unsupported_protocol_version:
  case reason_code::client_identifier_not_valid:
  case reason_code::bad_user_name_or_password:
  case reason_code::not_authorized:
  case reason_code::banned:
  case reason_code::topic_filter_invalid:
  case reason_code::retain_not_supported:
  case reason_code::shared_subscriptions_not_supported:
  case reason_code::wildcard_subscriptions_not_supported:
    return outcome::kind::misconfigured;
  default:
    return outcome::kind::unavailable;
  }
}

} // namespace

std::string unique_name() {
  std::uint8_t bytes[16];
  if (RAND_bytes(bytes, sizeof bytes) != 1)
    throw unavailable("the system has no random numbers");
  return fingerprint(text_in(bytes));
}

std::string_view user_property(protocol::bytes_view properties,
                               std::string_view name) {
  std::string_view found;
  protocol::for_each_user_property(properties, [&](auto key, auto value) {
    if (key == name)
      found = value;
  });
  return found;
}

void demand_success(reason_code code, std::string_view what) {
  if (code >= reason_code::unspecified_error)
    throw failure{kind_of(code), "the other broker refuses " + std::string{what}
                                   + ": " + std::string{to_string(code)}};
}

failure out_of_turn(const protocol::frame& packet) {
  return unavailable("the other broker sends "
                     + std::string{to_string(packet.type())} + " unexpectedly");
}

mqtt_client::mqtt_client(const mqtt_options& options,
                         const std::string& client_id,
                         std::chrono::seconds session_expiry,
                         const std::stop_token& stop)
  : options_{options},
    stream_{options.server, options.tls, {options.connect_timeout, stop}} {
  protocol::connect_packet packet{
    .version = options.version,
    .bridge = options.bridge_mode && !options.is_5(),
    .clean_start = session_expiry == 0s,
    .keep_alive = static_cast<std::uint16_t>(options.keep_alive.count()),
    .client_id = client_id,
    .session_expiry_interval =
      static_cast<std::uint32_t>(session_expiry.count()),
    .receive_maximum = options.max_inflight};
  if (!options.username.empty())
    packet.user_name = options.username;
  if (!options.password.empty())
    packet.password = bytes_in(options.password);
  options.gate.pass({options.connect_timeout, stop}, [&] {
    encode_connect(out_, packet);
    flush(stop);
    take_connack(await({options.connect_timeout, stop}));
  });
}

mqtt_client::~mqtt_client() {
  if (!out_.empty()) // a packet may be written in part
    return;
  encode_disconnect(out_, {}, options_.version);
  attempt([&] { stream_.write(text_in(out_.view()), {0ms, {}}); });
}

void mqtt_client::take_connack(const protocol::frame& packet) {
  if (packet.type() != packet_type::connack)
    throw out_of_turn(packet);
  if (options_.is_5() && packet.body.size() == 2)
    throw misconfigured(
      "the other broker does not speak MQTT 5; set proto_ver to v4");
  const auto connack = well_formed(decode_connack(packet, options_.version));
  if (connack.reason == reason_code::bad_user_name_or_password)
    throw refused_login{"the other broker refuses the connection: "
                        + std::string{to_string(connack.reason)}};
  // Whatever the code, no record is at fault yet.
  if (kind_of(connack.reason) == outcome::kind::rejected)
    throw misconfigured("the other broker refuses the CONNECT: "
                        + std::string{to_string(connack.reason)});
  demand_success(connack.reason, "the connection");
  has_resumed_ = connack.session_present;
  allowed_ = {
    std::min(connack.receive_maximum.value_or(UINT16_MAX),
             options_.max_inflight),
    std::min<std::size_t>(connack.maximum_packet_size.value_or(UINT32_MAX),
                          options_.max_packet_size),
    static_cast<protocol::qos>(connack.maximum_qos.value_or(2)),
    connack.retain_available.value_or(true),
    connack.server_keep_alive > 0
      ? std::chrono::seconds{*connack.server_keep_alive}
      : options_.keep_alive};
}

std::chrono::steady_clock::duration mqtt_client::idle() const {
  return std::chrono::steady_clock::now() - written_at_;
}

void mqtt_client::acknowledge(packet_type type,
                              std::uint16_t packet_identifier) {
  encode_ack(out_, {type, packet_identifier}, options_.version);
}

void mqtt_client::flush(const std::stop_token& stop) {
  if (out_.empty())
    return;
  stream_.write(text_in(out_.view()), {options_.request_timeout, stop});
  out_.clear();
  written_at_ = std::chrono::steady_clock::now();
}

bool mqtt_client::read(const patience& limit) {
  char bytes[65'536];
  const auto size = stream_.read_if_any(bytes, limit);
  in_.append(std::string_view{bytes, size});
  return size > 0;
}

std::optional<protocol::frame> mqtt_client::next() {
  const auto packet =
    well_formed(protocol::next_frame(in_.view(), protocol::no_packet_limit));
  if (!packet)
    return std::nullopt;
  in_.consume(packet->size);
  if (packet->type() != packet_type::disconnect)
    return packet;
  const auto code =
    well_formed(decode_disconnect(*packet, options_.version, false)).reason;
  throw failure{kind_of(code), "the other broker disconnects: "
                                 + std::string{to_string(code)}};
}

protocol::frame mqtt_client::await(const patience& limit) {
  for (;;) {
    if (const auto packet = next())
      return *packet;
    if (limit.over() || !read(limit))
      throw unavailable(options_.server.text() + " does not answer in time");
  }
}

void mqtt_client::ping(const std::stop_token& stop) {
  encode_pingreq(out_);
  flush(stop);
  const auto answer = await({options_.request_timeout, stop});
  if (answer.type() != packet_type::pingresp)
    throw out_of_turn(answer);
}

} // namespace troupe::rules::connectors
