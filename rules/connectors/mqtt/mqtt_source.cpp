#include "rules/connectors/mqtt/mqtt_source.hpp"

#include "protocol/topic.hpp"
#include "rules/connectors/mqtt/lenient_publish.hpp"
#include "rules/connectors/mqtt/link_session.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/connectors/source_mark.hpp"

#include <set>

namespace troupe::rules::connectors {
namespace {

using namespace std::chrono_literals;
using kind = setting::kind;
using protocol::packet_type;

constexpr auto source_parameters = std::to_array<setting>({
  {"topic",
   kind::text,
   "The filter to subscribe to at the other broker.",
   {},
   true},
  {.name = "qos",
   .type = kind::integer,
   .help = "The QoS of the subscription.",
   .otherwise = "1",
   .most = 2},
  {"local.topic", kind::text_template,
   "The local topic for the messages. If it is empty, only rules receive them.",
   R"("${topic}")"},
  {"no_local", kind::boolean,
   "Whether to skip messages that actions of this cluster, or with the same "
   "origin, have sent to the other broker.",
   "true"},
  {.name = "session_expiry_interval",
   .type = kind::duration,
   .help =
     "How long the other broker keeps messages while this one is disconnected.",
   .otherwise = R"("7d")",
   .least = 1'000,
   .most = std::int64_t{UINT32_MAX} * 1'000},
  {"link.topics", kind::texts,
   "The filters of [move], whose source receives only probes on its topic."},
  {"link.api", kind::text, "The other broker's API, as in [move]."},
  {"link.api_key", kind::secret, "The key of that API, as in [move]."},
  {"link.ssl", kind::map, "The TLS settings of that API, as in [move]."},
});

/// What a source asks for, and where it puts it.
struct subscription {
  explicit subscription(const boost::json::object& parameters)
    : filter{text_of(parameters, "topic")},
      local_topic{parameter_template(parameters, "local.topic")},
      no_local{boolean_of(parameters, "no_local")},
      linked{texts_of(parameters, "link.topics")} {
    if (!std::ranges::all_of(linked, protocol::is_valid_topic_filter))
      throw bad_setting{"parameters.link.topics: must be topic filters"};
    const auto parsed = protocol::parse_subscription_filter(filter);
    if (!parsed)
      throw bad_setting{"parameters.topic: must be a topic filter, such as "
                        "plant/+/state or plant/#"};
    for (const auto& piece : local_topic.pieces())
      if (piece.is_placeholder && piece.text != "topic"
          && piece.text != ".topic")
        throw bad_setting{"parameters.local.topic: supports only the "
                          "placeholder ${topic}; use a rule for more"};
    if (!local_topic.pieces().empty() && local_topic_of("any").empty())
      throw bad_setting{
        "parameters.local.topic: must have no wildcard and not begin with $"};
    topic_filter = parsed.value().filter;
    options = {
      .maximum_qos = static_cast<protocol::qos>(integer_of(parameters, "qos")),
      .no_local =
        no_local && parsed.value().share_name.empty(), // [MQTT-3.8.3-4]
      .retain_as_published = true,
      // The link would deliver retained commands again, as if they were new.
      .handling = linked.empty()
                    ? protocol::retain_handling::send_on_new_subscription
                    : protocol::retain_handling::do_not_send};
  }

  /// Empty if there is none: topics with `$` are this broker's own.
  std::string local_topic_of(std::string_view topic) const {
    std::string name;
    for (const auto& piece : local_topic.pieces())
      name += piece.is_placeholder ? topic : piece.text;
    return protocol::is_valid_topic_name(name) && !name.starts_with('$') ? name
                                                                         : "";
  }

  std::string filter;
  std::string topic_filter; ///< `filter` without `$share/NAME/`
  sql::text_template local_topic;
  bool no_local;
  std::vector<std::string> linked; ///< empty unless it is the link of `[move]`
  protocol::subscription_options options;
};

/// A source for as long as one connection lasts.
class receiver {
public:
  receiver(mqtt_client& client, const mqtt_options& options,
           const subscription& wanted, link_session* link)
    : client_{client},
      options_{options},
      wanted_{wanted},
      link_{link} {}

  void run(source_host& host, const std::stop_token& stop) {
    subscribe(stop);
    while (!stop.stop_requested()) {
      while (const auto packet = client_.next()) {
        handle(*packet);
        if (packet->type() == packet_type::suback)
          host.connected();
      }
      if (!host.take(arrivals_))
        throw unavailable("this broker cannot store the messages now");
      arrivals_.clear();
      if (!host.holds_messages())
        answer_probes();
      probes_.clear();
      client_.flush(stop); // only now do their acknowledgements leave
      if (link_ != nullptr)
        link_->report();
      wait_for_more(stop);
    }
  }

private:
  /// Also with Session Present: the last run may have ended just before this.
  void subscribe(const std::stop_token& stop) {
    auto options = wanted_.options;
    if (!options_.is_5())
      options = {.maximum_qos = options.maximum_qos};
    for (const auto& filter : wanted_.linked)
      requests_.push_back({filter, options});
    requests_.push_back({wanted_.filter, options});
    encode_subscribe(client_.out(),
                     {.packet_identifier = 1, .filters = requests_},
                     options_.version);
    if (link_ != nullptr && !link_->stale_filters().empty()) {
      const auto& stale = link_->stale_filters();
      encode_unsubscribe(
        client_.out(), 2,
        std::vector<std::string_view>(stale.begin(), stale.end()),
        options_.version);
    }
    client_.flush(stop);
    answer_is_due_ = true;
  }

  /// A probe has a topic below its own and a token, with a space between them.
  /// Its answer proves that all earlier messages of the session are committed.
  void answer_probes() {
    for (const std::string_view probe : probes_)
      if (const auto topic = probe.substr(0, probe.find(' '));
          topic.starts_with(wanted_.filter + '/')
          && protocol::is_valid_topic_name(topic))
        encode_publish(client_.out(),
                       {.topic = topic, .payload = bytes_in(probe)},
                       options_.version);
  }

  void wait_for_more(const std::stop_token& stop) {
    if (client_.idle()
        >= std::chrono::milliseconds{client_.allowed().keep_alive} / 2) {
      encode_pingreq(client_.out());
      client_.flush(stop);
      answer_is_due_ = true;
    }
    const bool came =
      client_.read({answer_is_due_ ? options_.request_timeout : 250ms, stop});
    if (!came && answer_is_due_ && !stop.stop_requested())
      throw unavailable(options_.server.text() + " does not answer in time");
    // TLS gives a record at a time, and each `take` waits for the disk.
    for (int more = 0; came && options_.tls.enable && more < 100; ++more)
      if (!client_.read({0ms, stop}))
        break;
  }

  void handle(const protocol::frame& packet) {
    switch (packet.type()) {
    case packet_type::publish:
      return on_publish(packet);
    case packet_type::pubrel:
      return on_pubrel(packet);
    case packet_type::suback:
      on_suback(packet);
      [[fallthrough]];
    case packet_type::pingresp:
      answer_is_due_ = false;
      return;
    default:
      if (link_ == nullptr || packet.type() != packet_type::unsuback)
        throw out_of_turn(packet);
    }
  }

  void on_suback(const protocol::frame& packet) const {
    std::vector granted(requests_.size(),
                        protocol::reason_code::unspecified_error);
    well_formed(decode_suback(packet, options_.version, granted));
    for (std::size_t i = 0; i < granted.size(); ++i)
      demand_success(granted[i],
                     "the subscription to " + cited(requests_[i].filter));
  }

  void on_pubrel(const protocol::frame& packet) {
    const auto id =
      well_formed(decode_ack(packet, options_.version)).packet_identifier;
    unreleased_.erase(id);
    client_.acknowledge(packet_type::pubcomp, id);
  }

  void on_publish(const protocol::frame& packet) {
    auto read = read_publish_leniently(packet, options_.version);
    if (!read)
      throw misconfigured("the other broker sends a malformed PUBLISH");
    auto& message = read->message;
    if (message.qos == 1)
      client_.acknowledge(packet_type::puback, read->packet_identifier);
    if (message.qos == 2) {
      client_.acknowledge(packet_type::pubrec, read->packet_identifier);
      if (!unreleased_.insert(read->packet_identifier).second)
        return;
    }
    if (link_ != nullptr && message.topic == wanted_.filter)
      return probes_.push_back(std::move(message.payload));
    // No Local alone would not do: actions are other Clients than the source.
    if (wanted_.no_local) {
      const auto properties = bytes_in(message.properties);
      const auto origin = user_property(properties, origin_name);
      if (!origin.empty() && origin == options_.origin)
        return;
      if (origin.empty() && options_.origin.empty())
        for (const auto sink : split(user_property(properties, via_name), ','))
          message.forwarded_by.emplace_back(sink);
    }
    if (link_ != nullptr) { // stops a loop if the other broker has a link too
      protocol::byte_buffer mark;
      append_user_property(mark, origin_name, options_.origin);
      message.properties += text_in(mark.view());
    }
    if (message.defect.empty())
      message.local_topic = wanted_.local_topic_of(message.topic);
    const bool knows_own_messages = wanted_.no_local && options_.is_5();
    message.mark =
      source_mark::encode(message, options_.server.text(),
                          knows_own_messages ? "" : wanted_.topic_filter);
    arrivals_.push_back(std::move(message));
  }

  mqtt_client& client_;
  const mqtt_options& options_;
  const subscription& wanted_;
  link_session* link_; ///< null for an ordinary source
  std::vector<protocol::subscription_request> requests_;
  std::vector<arrival> arrivals_;
  std::vector<std::string> probes_;
  /// Of QoS 2. Not kept for the next connection: another node may have the
  /// session between, and a new message would be taken for a repeat.
  std::set<std::uint16_t> unreleased_;
  bool answer_is_due_ = false; ///< SUBACK or PINGRESP
};

class mqtt_source final : public source {
public:
  mqtt_source(const mqtt_options& options,
              const boost::json::object& parameters, std::string_view name)
    : options_{options},
      wanted_{parameters},
      client_id_{options.clientid_prefix + "-"
                 + fingerprint(std::string{name} + " " + wanted_.filter)},
      session_expiry_{duration_of(parameters, "session_expiry_interval") / 1s} {
    if (!wanted_.linked.empty())
      api_ = emqx_api_options(parameters.at("link").as_object());
  }

  outcome run(source_host& host, std::stop_token stop) override {
    return attempt([&] {
      mqtt_client client{options_, client_id_, session_expiry_, stop};
      std::optional<link_session> link;
      if (api_)
        link.emplace(host, *api_, client_id_, wanted_.linked,
                     client.has_resumed());
      if (link ? link->was_lost() : has_lost_session(client, host))
        host.report_gap("the other broker has lost or ended the source's "
                        "session, and with it any messages that waited there");
      if (!link)
        host.remember(client_id_);
      receiver{client, options_, wanted_, link ? &*link : nullptr}.run(host,
                                                                       stop);
    });
  }

  bool has_local_topic() const override {
    // Topics with `$` match only filters with `$`, and have no local topic.
    const bool has_only_dollar_topics =
      wanted_.linked.empty() && wanted_.topic_filter.starts_with('$');
    return !wanted_.local_topic_of(has_only_dollar_topics ? "$any" : "any")
              .empty();
  }

private:
  bool has_lost_session(const mqtt_client& client, source_host& host) const {
    return !client.has_resumed() && host.recall().notes == client_id_
           && options_.version != protocol::protocol_version::mqtt_3_1;
  }

  const mqtt_options& options_;
  subscription wanted_;
  std::string client_id_;
  std::chrono::seconds session_expiry_;
  std::optional<http_options> api_; ///< of the link
};

} // namespace

settings mqtt_source_parameters() { return source_parameters; }

std::unique_ptr<source> make_mqtt_source(const mqtt_options& options,
                                         const boost::json::object& parameters,
                                         std::string_view name) {
  return std::make_unique<mqtt_source>(options, parameters, name);
}

} // namespace troupe::rules::connectors
