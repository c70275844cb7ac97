#include "admin/move/remote_session.hpp"

#include "actors/shards/shared_state.hpp"
#include "base/background_task.hpp"
#include "protocol/topic.hpp"
#include "rules/connectors/mqtt/lenient_publish.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::admin::move {

namespace mqtt = rules::connectors;
using protocol::packet_type;
using protocol::reason_code;

namespace {

constexpr auto mqtt_5 = protocol::protocol_version::mqtt_5_0;

std::string marker_prefix(const server::link_options& link) {
  return '$' + link.mqtt.origin + "/marker/";
}

mqtt::mqtt_options options_for_session(mqtt::mqtt_options options,
                                       const std::string& host) {
  if (options.tls.server_name.empty())
    options.tls.server_name = options.server.host;
  if (!host.empty())
    options.server.host = host;
  // A session that is made keeps this limit when its device resumes it.
  options.max_inflight = 32;
  options.keep_alive = std::chrono::minutes{10};
  options.request_timeout = std::chrono::seconds{30};
  return options;
}

} // namespace

bool is_marker_topic(const server::link_options& link, std::string_view topic) {
  return topic.starts_with(marker_prefix(link));
}

bool is_linked(const server::link_options& link, std::string_view topic) {
  return std::ranges::any_of(link.topics, [topic](const auto& filter) {
    return protocol::matches(filter, topic);
  });
}

remote_session::remote_session(const actors::shared_state& node,
                               const server::link_options& link,
                               const std::string& client_id,
                               std::uint32_t expiry_s, const std::string& host,
                               std::stop_token stop)
  : node_{node},
    link_{link},
    stop_{std::move(stop)},
    options_{options_for_session(link.mqtt, host)},
    client_{options_, client_id, std::chrono::seconds{expiry_s}, stop_},
    marker_topic_{marker_prefix(link) + mqtt::fingerprint(client_id)} {}

void remote_session::subscribe(
  std::span<const protocol::subscription_request> filters) {
  if (filters.empty())
    return;
  encode_subscribe(client_.out(), {.packet_identifier = 1, .filters = filters},
                   mqtt_5);
  std::vector<reason_code> codes(filters.size(),
                                 reason_code::unspecified_error);
  mqtt::well_formed(decode_suback(await(packet_type::suback), mqtt_5, codes));
  for (std::size_t i = 0; i < filters.size(); ++i)
    mqtt::demand_success(codes[i], "the subscription to "
                                     + mqtt::cited(filters[i].filter));
}

bool remote_session::unsubscribe(std::span<const std::string_view> filters) {
  if (filters.empty())
    return true;
  encode_unsubscribe(client_.out(), 1, filters, mqtt_5);
  std::vector<reason_code> codes(filters.size());
  mqtt::well_formed(
    decode_unsuback(await(packet_type::unsuback), mqtt_5, codes));
  return std::ranges::count(codes, reason_code::no_subscription_existed) == 0;
}

void remote_session::leave(bool ends_session) {
  protocol::disconnect_packet packet;
  if (ends_session)
    packet.session_expiry_interval = 0;
  encode_disconnect(client_.out(), packet, mqtt_5);
  client_.flush(stop_);
  const mqtt::patience limit{options_.request_timeout, stop_};
  mqtt::attempt([&] { // The end of the connection throws.
    while (client_.read(limit) && !limit.over()) {
    }
  });
  limit.demand();
}

// ---- reading the queue -----------------------------------------------------

void remote_session::subscribe_to_marker(protocol::qos qos) {
  const protocol::subscription_request marker{marker_topic_, {qos}};
  subscribe({&marker, 1});
}

void remote_session::begin_reading() {
  if (marker_.empty())
    subscribe_to_marker(protocol::qos::at_least_once);
  has_marker_come_ = false;
  state_ = reading::first;
}

void remote_session::acknowledge() {
  if (std::exchange(held_, 0) != 0)
    marker_skips_queue_ = false;
  client_.out().append(mqtt::text_in(acknowledgements_.view()));
  acknowledgements_.clear();
  packets_.clear();
  client_.flush(stop_);
}

void remote_session::catch_up() {
  // A PUBREL is answered at once, which makes room for further messages.
  do {
    encode_pingreq(client_.out());
    await(packet_type::pingresp);
  } while (!client_.out().view().empty());
}

void remote_session::send_marker() {
  marker_ = mqtt::unique_name();
  state_ = reading::awaits_marker;
  // EMQX does not refill a window from which messages have expired, until an
  // acknowledgement such as that of the first marker comes.
  marker_skips_queue_ = has_marker_come_;
  send({.topic = marker_topic_,
        .payload = mqtt::bytes_in(marker_),
        .qos = protocol::qos::at_least_once});
  if (state_ == reading::awaits_marker)
    catch_up();
}

std::span<const remote_packet> remote_session::read_next() {
  if (state_ == reading::first)
    state_ = reading::draining;
  else
    acknowledge();
  for (; state_ != reading::done; acknowledge()) {
    const bool needs_marker = state_ == reading::draining;
    catch_up();
    // In a full queue, a marker would displace the oldest message.
    if (needs_marker && (held_ == 0 || held_ < held_max_))
      send_marker();
    if (state_ == reading::awaits_marker && held_ == 0 && packets_.empty())
      handle(client_.await({options_.request_timeout, stop_}));
    held_max_ = std::max(held_max_, held_);
    if (!packets_.empty())
      break;
  }
  return packets_;
}

protocol::frame remote_session::await(packet_type type) {
  client_.flush(stop_);
  for (const mqtt::patience limit{options_.request_timeout, stop_};;) {
    const auto packet = client_.await(limit);
    if (packet.type() == type)
      return packet;
    handle(packet);
  }
}

void remote_session::handle(const protocol::frame& packet) {
  if (packet.type() == packet_type::publish)
    return take_publish(packet);
  if (packet.type() != packet_type::pubrel)
    throw mqtt::out_of_turn(packet);
  const auto id =
    mqtt::well_formed(decode_ack(packet, mqtt_5)).packet_identifier;
  const bool is_own = std::erase(received_, id) != 0;
  if (is_own) {
    marker_skips_queue_ = false;
  } else { // The device has sent the PUBREC, and waits for this packet.
    packets_.push_back({.packet_identifier = id});
    ++held_;
  }
  encode_ack(is_own ? client_.out() : acknowledgements_,
             {packet_type::pubcomp, id}, mqtt_5);
}

void remote_session::take_publish(const protocol::frame& packet) {
  const auto read = mqtt::read_publish_leniently(packet, mqtt_5);
  if (!read)
    throw mqtt::rejected("the other broker sends a malformed PUBLISH");
  const auto& in = read->message;
  const auto id = read->packet_identifier;
  if (in.qos == 2)
    received_.push_back(id);
  if (in.qos != 0) {
    encode_ack(acknowledgements_,
               {in.qos == 1 ? packet_type::puback : packet_type::pubrec, id},
               mqtt_5);
    ++held_;
  }
  if (is_marker_topic(link_, in.topic)) {
    if (state_ == reading::awaits_marker && in.payload == marker_) {
      state_ = marker_skips_queue_ ? reading::done : reading::draining;
      has_marker_come_ = true;
    }
    return;
  }
  std::string properties;
  for (const auto& one : own_properties(mqtt::bytes_in(in.properties)))
    properties += one;
  packets_.push_back(
    {protocol::message::make(
       {.topic = in.topic,
        .payload = mqtt::bytes_in(in.payload),
        .properties = {mqtt::bytes_in(properties)},
        .qos = static_cast<protocol::qos>(in.qos),
        .retain = in.retain,
        .message_expiry_interval = in.message_expiry_interval,
        .received_at = node_.message_time(std::chrono::steady_clock::now())}),
     id, in.dup});
  protocol::for_each_user_property(mqtt::bytes_in(in.properties),
                                   [this](std::string_view name, auto value) {
                                     if (name == mqtt::record_id_name)
                                       packets_.back().id = value;
                                   });
}

// ---- publishing ------------------------------------------------------------

reason_code remote_session::send(const protocol::publish_packet& packet) {
  auto numbered = packet;
  numbered.packet_identifier = 1;
  encode_publish(client_.out(), numbered, mqtt_5);
  if (packet.qos == protocol::qos::at_most_once) {
    encode_pingreq(client_.out());
    await(packet_type::pingresp);
    return reason_code::success;
  }
  const bool is_qos_2 = packet.qos == protocol::qos::exactly_once;
  const auto answer =
    await(is_qos_2 ? packet_type::pubrec : packet_type::puback);
  const auto code = mqtt::well_formed(decode_ack(answer, mqtt_5)).reason;
  mqtt::demand_success(code, "a message to " + mqtt::cited(packet.topic));
  if (is_qos_2) {
    client_.acknowledge(packet_type::pubrel, 1);
    await(packet_type::pubcomp);
  }
  return code;
}

void remote_session::publish(const shard::kept_message& one) {
  const auto& message = *one.what.message;
  const auto now = node_.downtime.for_expiry(
    message, node_.message_time(std::chrono::steady_clock::now()));
  if (message.expired(now))
    return;
  protocol::byte_buffer properties;
  for (const auto& property : own_properties(message.properties()))
    properties.append(property);
  if (!is_linked(link_, message.topic()))
    append_user_property(properties, mqtt::record_id_name,
                         returned_id(message));
  append_user_property(properties, mqtt::origin_name, options_.origin);
  const auto code =
    send({.topic = message.topic(),
          .payload = message.payload(),
          .qos = std::min(one.what.qos, client_.allowed().maximum_qos),
          .message_expiry_interval =
            message.has_expiry() ? std::optional{message.remaining_expiry(now)}
                                 : std::nullopt,
          .properties = {properties.view()}});
  if (code != reason_code::success)
    throw mqtt::rejected("the other broker has queued the message to "
                         + mqtt::cited(message.topic())
                         + " for nobody; check its topic rewrites and hooks");
}

void remote_session::await_routes(remote_session& subscriber) {
  subscriber.subscribe_to_marker(protocol::qos::at_most_once);
  const std::string_view topic = subscriber.marker_topic_;
  for (const mqtt::patience limit{options_.request_timeout, stop_};
       send({.topic = topic, .qos = protocol::qos::at_least_once})
       != reason_code::success;
       base::sleep_for(std::chrono::milliseconds{2}, stop_))
    limit.demand();
  subscriber.unsubscribe({&topic, 1});
}

} // namespace troupe::admin::move
