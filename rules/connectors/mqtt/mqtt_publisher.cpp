#include "rules/connectors/mqtt/mqtt_publisher.hpp"

#include "protocol/properties.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/connectors/source_mark.hpp"

#include <map>

namespace troupe::rules::connectors {
namespace {

using namespace std::chrono_literals;
using kind = setting::kind;
using protocol::packet_type;

constexpr auto declared = std::to_array<setting>({
  {"topic",
   kind::text_template,
   "The topic at the other broker, such as branch/${topic}",
   {},
   true},
  {"payload", kind::text_template,
   "A template; ${.} is the rule's output as JSON.", R"("${.}")"},
  {"qos", kind::text_template, "0, 1, 2 or ${qos}", "1"},
  {"retain", kind::text_template, "true, false or ${flags.retain}", "false"},
});

enum part : std::uint8_t { topic, payload, qos, retain, part_count };

/// MQTT 3 has no Receive Maximum. Mosquitto acknowledges and drops messages of
/// QoS 2 when more than 20 are open.
constexpr std::size_t mqtt_3_qos_2_maximum = 10;

/// The last sinks, here or in other brokers, that have forwarded the message.
std::string_view forwarders_of(const record& one) {
  constexpr std::size_t size_max = 16 * 17 - 1;
  if (one.message == nullptr)
    return {};
  const auto list = user_property(one.message->properties(), via_name);
  // A publisher may have written anything there.
  return is_word(list, ",")
           ? list.substr(list.size() - std::min(list.size(), size_max))
           : std::string_view{};
}

/// An event only reports on a message, so it lacks that message's properties.
bool forwards_message(const record& one) {
  return one.message != nullptr && !one.topic.starts_with("$events/");
}

/// Leaves out the marks of earlier actions, and a Payload Format Indicator that
/// the rendered payload would belie.
void append_properties_of(const record& one, protocol::byte_buffer& to) {
  using protocol::detail::property_id;
  protocol::detail::wire_reader in{one.message->properties()};
  protocol::detail::property each;
  while (!in.at_end()
         && read_property(in, each) == protocol::reason_code::success) {
    bool is_kept = each.id != property_id::payload_format_indicator
                   || protocol::is_valid_utf8(*one.parts[payload])
                   || *one.parts[payload] == text_in(one.message->payload());
    protocol::for_each_user_property(each.wire, [&](auto name, auto) {
      is_kept =
        name != record_id_name && name != origin_name && name != via_name;
    });
    if (is_kept)
      to.append(text_in(each.wire));
  }
}

/// Mosquitto refuses a message above its `message_size_limit` with Packet too
/// large, which the standard does not allow in an acknowledgement. So any
/// failure code is taken as it is.
protocol::ack_packet read_acknowledgement(const protocol::frame& packet,
                                          const mqtt_options& options) {
  if (options.is_5() && packet.body.size() >= 3 && packet.body[2] >= 0x80)
    return {packet.type(),
            static_cast<std::uint16_t>(packet.body[0] << 8 | packet.body[1]),
            static_cast<protocol::reason_code>(packet.body[2])};
  return well_formed(decode_ack(packet, options.version));
}

class mqtt_action final : public action {
public:
  mqtt_action(const mqtt_options& options,
              const boost::json::object& parameters)
    : server_{options.server.text()},
      topic_{parameter_template(parameters, "topic")},
      payload_{parameter_template(parameters, "payload")},
      qos_{parameter_template(parameters, "qos")},
      retain_{parameter_template(parameters, "retain")} {
    try { // What fails with any value is the fault of the templates.
      std::string sample;
      for (const auto& piece : topic_.pieces())
        sample += piece.is_placeholder ? "x" : piece.text;
      check_topic(sample);
      sql::arena memory;
      qos_of({}, memory);
      is_retained({}, memory);
    } catch (const unfit_output& mistake) {
      throw bad_setting{std::string{"parameters."} + mistake.what()};
    }
  }

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    to.parts.assign(part_count, std::nullopt);
    check_topic(
      to.parts[topic].emplace(render_name(topic_, "topic", output, memory)));
    to.parts[payload] = render_payload(payload_, "payload", output, memory);
    to.parts[qos] = qos_of(output, memory);
    if (is_retained(output, memory))
      to.parts[retain].emplace();
  }

  routing destinations() const override {
    return topic_.is_constant() ? routing::single : routing::inferred;
  }
  std::string destination_of(const record& made) const override {
    return *made.parts[topic];
  }

  bool is_echo(const record& made, std::string_view sink) const override {
    return forwarders_of(made).find(sink) != std::string_view::npos
           || source_mark{made}.returns_from(server_, *made.parts[topic]);
  }

private:
  std::string qos_of(sql::value output, sql::arena& memory) const {
    const auto level = value_of(qos_, output, memory);
    auto digit = is_missing(level) ? "1" : sql::to_text(level);
    if (digit != "0" && digit != "1" && digit != "2")
      throw unfit_output{"qos: must be 0, 1 or 2, not " + cited(digit)};
    return digit;
  }

  bool is_retained(sql::value output, sql::arena& memory) const {
    const auto flag = value_of(retain_, output, memory);
    const auto retained = is_missing(flag) ? false : boolean_in(flag);
    if (!retained)
      throw unfit_output{"retain: must be true or false, not "
                         + cited(sql::to_text(flag))};
    return *retained;
  }

  void check_topic(const std::string& name) const {
    if (!protocol::is_valid_topic_name(name)
        || protocol::has_disallowed_code_point(name))
      throw unfit_output{
        "topic: " + cited(name)
        + " must be UTF-8 without wildcards and control characters"};
    // Such topics are commands to many brokers.
    if (name.starts_with('$') && topic_.pieces().front().is_placeholder)
      throw unfit_output{"topic: a placeholder must not let it begin with $"};
  }

  std::string server_;
  sql::text_template topic_;
  sql::text_template payload_;
  sql::text_template qos_;
  sql::text_template retain_;
};

/// One batch on its way, as many records at a time as the Server allows.
class transfer {
public:
  transfer(mqtt_client& client, const mqtt_options& options,
           std::string_view sink, std::span<const record> what)
    : client_{client},
      options_{options},
      sink_{sink},
      what_{what},
      window_{client.allowed().receive_maximum} {}

  /// @param taken  follows the acknowledgements, so it is right after a throw.
  void run(std::size_t& taken, const std::stop_token& stop) {
    for (fill_window(); !open_.empty(); fill_window()) {
      client_.flush(stop);
      std::optional packet = client_.await({options_.request_timeout, stop});
      for (; packet; packet = client_.next()) {
        take_acknowledgement(*packet);
        taken = std::min(open_.empty() ? sent_ : open_.begin()->first,
                         first_at_qos_0_);
      }
    }
    if (first_at_qos_0_ < sent_)
      client_.ping(stop); // its answer shows that they were read
    taken = sent_;
    demand_success(obstacle_, "a message");
  }

private:
  void fill_window() {
    // From the oldest open record on, so that no identifier is in use twice.
    while (sent_ < what_.size() && obstacle_ == protocol::reason_code::success
           && (open_.empty() || sent_ - open_.begin()->first < window_))
      publish_next();
  }

  void publish_next() {
    const auto& one = what_[sent_];
    auto packet = packet_of(one);
    if (one.expires_at && forwards_message(one)) {
      packet.message_expiry_interval = one.take_remaining_expiry();
      if (one.has_expired) {
        ++sent_;
        return;
      }
    }
    obstacle_ = encode(packet);
    if (obstacle_ != protocol::reason_code::success)
      return;
    if (packet.qos == protocol::qos::at_most_once) {
      first_at_qos_0_ = std::min(first_at_qos_0_, sent_);
    } else if (packet.qos == protocol::qos::at_least_once) {
      open_[sent_] = packet_type::puback;
    } else {
      open_[sent_] = packet_type::pubrec;
      if (!options_.is_5())
        window_ = std::min(window_, mqtt_3_qos_2_maximum);
    }
    ++sent_;
  }

  protocol::publish_packet packet_of(const record& one) {
    properties_.clear();
    if (forwards_message(one))
      append_properties_of(one, properties_);
    if (const auto id = record_id(sink_, one.at); !id.empty())
      append_user_property(properties_, record_id_name, id);
    if (!options_.origin.empty())
      append_user_property(properties_, origin_name, options_.origin);
    std::string via{forwarders_of(one)};
    via.append(via.empty() ? "" : ",").append(sink_);
    append_user_property(properties_, via_name, via);
    return {
      .topic = *one.parts[topic],
      .payload = bytes_in(*one.parts[payload]),
      .packet_identifier = static_cast<std::uint16_t>(sent_ % UINT16_MAX + 1),
      .qos = std::min(static_cast<protocol::qos>(one.parts[qos]->front() - '0'),
                      client_.allowed().maximum_qos),
      .retain = one.parts[retain].has_value(),
      .properties = {properties_.view()}};
  }

  /// @returns why the Server would not take it.
  protocol::reason_code encode(const protocol::publish_packet& packet) {
    if (packet.retain && !client_.allowed().retain_available)
      return protocol::reason_code::retain_not_supported;
    auto& out = client_.out();
    const auto before = out.size();
    encode_publish(out, packet, options_.version);
    if (out.size() - before <= client_.allowed().maximum_packet_size)
      return protocol::reason_code::success;
    out.truncate(before);
    return protocol::reason_code::packet_too_large;
  }

  void take_acknowledgement(const protocol::frame& packet) {
    if (open_.empty() || packet.type() < packet_type::puback
        || packet.type() > packet_type::pubcomp)
      throw out_of_turn(packet);
    const auto ack = read_acknowledgement(packet, options_);
    const auto due =
      std::find_if(open_.begin(), open_.end(), [&](const auto& x) {
        return x.first % UINT16_MAX + 1 == ack.packet_identifier;
      });
    if (due == open_.end() || due->second != ack.type)
      throw out_of_turn(packet);
    if (ack.reason >= protocol::reason_code::unspecified_error)
      demand_success(ack.reason,
                     "a message to " + cited(*what_[due->first].parts[topic]));
    if (ack.type == packet_type::pubrec) {
      client_.acknowledge(packet_type::pubrel, ack.packet_identifier);
      due->second = packet_type::pubcomp;
    } else {
      open_.erase(due);
    }
  }

  mqtt_client& client_;
  const mqtt_options& options_;
  std::string_view sink_;
  std::span<const record> what_;
  std::size_t window_;
  std::size_t sent_ = 0;
  std::size_t first_at_qos_0_ = SIZE_MAX;
  std::map<std::size_t, packet_type> open_; ///< what is due, by record
  /// Why the next record cannot be sent.
  protocol::reason_code obstacle_ = protocol::reason_code::success;
  protocol::byte_buffer properties_;
};

class mqtt_publisher final : public connection {
public:
  explicit mqtt_publisher(const mqtt_options& options) : options_{options} {}

  outcome check(std::stop_token stop) override {
    return connected(stop, [&] { client_->ping(stop); });
  }

  outcome check(const action&, std::stop_token stop) override {
    return check(stop);
  }

  outcome send(const action&, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    std::size_t taken = 0;
    auto result = connected(stop, [&] {
      transfer{*client_, options_, sink, what}.run(taken, stop);
    });
    result.taken = taken;
    return result;
  }

private:
  /// Nobody pings between calls, so the Server may have given up meanwhile.
  bool is_alive() {
    bool quiet = false;
    if (client_ && client_->idle() < client_->allowed().keep_alive)
      attempt([&] { quiet = !client_->read({0ms, {}}); });
    return quiet;
  }

  outcome connected(const std::stop_token& stop,
                    const std::function<void()>& work) {
    auto result = attempt([&] {
      if (!is_alive())
        client_.emplace(
          options_, options_.clientid_prefix + "-" + unique_name(), 0s, stop);
      work();
    });
    if (result.what != outcome::kind::done)
      client_.reset();
    return result;
  }

  const mqtt_options& options_;
  std::optional<mqtt_client> client_;
};

} // namespace

settings mqtt_action_parameters() { return declared; }

std::unique_ptr<action>
make_mqtt_action(const mqtt_options& options,
                 const boost::json::object& parameters) {
  return std::make_unique<mqtt_action>(options, parameters);
}

std::unique_ptr<connection> open_mqtt_publisher(const mqtt_options& options) {
  return std::make_unique<mqtt_publisher>(options);
}

} // namespace troupe::rules::connectors
