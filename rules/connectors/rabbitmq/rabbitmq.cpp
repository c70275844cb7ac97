// RabbitMQ: a record counts when it was routed to a queue, and confirmed.

#include "base/utf8.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/rabbitmq/amqp_channel.hpp"
#include "rules/connectors/rabbitmq/confirms.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {
namespace {

constexpr auto rabbitmq_settings = joined(
  std::to_array<setting>({
    {"server", setting::kind::text, "HOST or HOST:PORT.", "", true},
    {"port", setting::kind::integer, "The port, unless `server` includes one.",
     "5672", false, "", 1, 65'535},
    {"virtual_host", setting::kind::text, "The virtual host of the exchanges.",
     R"("/")"},
    {"username", setting::kind::text, "The user name.", "", true},
    {"password", setting::kind::secret, "The password of that user.", "", true},
    {"timeout", setting::kind::duration,
     "How long logging in, or a health check, may take.", R"("15s")", false, "",
     100, 3'600'000},
  }),
  tls_settings, ignored("heartbeat"));

constexpr auto rabbitmq_parameters = joined(
  std::to_array<setting>({
    {"exchange", setting::kind::text_template,
     "The exchange. If it is empty, the default exchange routes by queue name.",
     R"("")"},
    {"routing_key", setting::kind::text_template,
     "The routing key. A queue must be bound to it.", R"("")"},
    {"payload_template", setting::kind::text_template,
     "The body template. If it is empty, the rule's output is sent as JSON.",
     R"("")"},
    {"delivery_mode", setting::kind::text,
     "Only persistent messages survive a restart of RabbitMQ.",
     R"("persistent")", false, "persistent|non_persistent"},
    {"publish_confirmation_timeout", setting::kind::duration,
     "How long a batch may take before it is tried again.", R"("30s")", false,
     "", 100, 3'600'000},
  }),
  ignored("wait_for_publish_confirmations"));

sql::text_template name_template_of(const boost::json::object& parameters,
                                    const std::string& name) {
  auto made = parameter_template(parameters, name);
  if (made.is_constant() && made.source().size() > amqp_name_max)
    throw bad_setting{"parameters." + name + ": must be at most 255 bytes"};
  return made;
}

std::string valid_name(std::string name) {
  if (name.size() > amqp_name_max || !base::is_utf8(name))
    throw unfit_output("exchange and routing key must be at most 255 bytes of "
                       "UTF-8, unlike "
                       + cited(name));
  return name;
}

enum part : std::uint8_t { exchange_part, routing_key_part, body_part };

struct rabbitmq_action final : action {
  explicit rabbitmq_action(const boost::json::object& parameters)
    : exchange{name_template_of(parameters, "exchange")},
      routing_key{name_template_of(parameters, "routing_key")},
      body{parameter_template(parameters, "payload_template")},
      persistent{text_of(parameters, "delivery_mode") == "persistent"},
      timeout{duration_of(parameters, "publish_confirmation_timeout")} {
    if (exchange.source().empty() && routing_key.source().empty())
      throw bad_setting{"parameters.exchange: name one, or a queue as "
                        "parameters.routing_key"};
  }

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    to.parts.resize(3);
    to.parts[exchange_part] =
      valid_name(render_name(exchange, "exchange", output, memory));
    to.parts[routing_key_part] =
      valid_name(render_name(routing_key, "routing_key", output, memory));
    to.parts[body_part] =
      body.source().empty()
        ? sql::to_json(output)
        : render_payload(body, "payload_template", output, memory);
  }

  routing destinations() const override {
    return exchange.is_constant() && routing_key.is_constant()
             ? routing::single
             : routing::inferred;
  }
  std::string destination_of(const record& made) const override {
    return *made.parts[exchange_part] + ' ' + *made.parts[routing_key_part];
  }

  sql::text_template exchange;
  sql::text_template routing_key;
  sql::text_template body;
  bool persistent;
  std::chrono::milliseconds timeout;
};

// A returned message has no tag. Blaming the first open one of its route can
// repeat a message, but not lose one.
void note_return(const amqp_basic_return_t& returned,
                 std::span<const record> batch, std::uint64_t first_tag,
                 confirms& answers) {
  const auto exchange = view_of(returned.exchange);
  const auto key = view_of(returned.routing_key);
  const auto found = std::find_if(
    batch.begin() + answers.taken(), batch.end(), [&](const record& one) {
      return one.parts[exchange_part] == exchange
             && one.parts[routing_key_part] == key;
    });
  answers.refuse(first_tag + (found - batch.begin()), found == batch.end(),
                 misconfigured("no queue is bound to the exchange "
                               + cited(exchange) + " for the routing key "
                               + cited(key)));
}

class rabbitmq_connection final : public connection {
public:
  explicit rabbitmq_connection(const amqp_options& options)
    : options_{options} {}

  outcome check(std::stop_token stop) override {
    return connected(stop, [&] { channel_->ping({options_.timeout, stop}); });
  }

  outcome check(const action& of, std::stop_token stop) override {
    const auto& exchange = static_cast<const rabbitmq_action&>(of).exchange;
    if (!exchange.is_constant() || exchange.source().empty())
      return check(stop);
    return connected(stop, [&] {
      channel_->demand_exchange(exchange.pieces().front().text,
                                {options_.timeout, stop});
    });
  }

  outcome send(const action& of, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    const auto& how = static_cast<const rabbitmq_action&>(of);
    std::size_t taken = 0;
    auto result = connected(stop, [&] {
      const patience limit{how.timeout, stop};
      while (taken < what.size()) {
        // After a failure the first goes alone: while it is refused, those
        // behind it would be doubled at each try.
        const auto next = what.subspan(
          taken, channel_->published() == 0 ? 1 : what.size() - taken);
        for (const auto& one : next)
          publish(how, sink, one);
        await_confirms(next, taken, limit);
      }
    });
    result.taken = taken;
    return result;
  }

private:
  // A server that blocks does not notice that a connection ends: with a new one
  // for each try, it would run out of them.
  outcome connected(const std::stop_token& stop,
                    const std::function<void()>& work) {
    if (drop_if_failed(); channel_ && last_.what != outcome::kind::done)
      return last_;
    last_ = attempt(
      [&] {
        if (!channel_)
          channel_.emplace(options_, patience{options_.timeout, stop});
        work();
      },
      {&options_.password, 1});
    drop_if_failed();
    return last_;
  }

  void drop_if_failed() {
    if (channel_ && last_.what != outcome::kind::done
        && !channel_->stays_blocked())
      channel_.reset();
  }

  void publish(const rabbitmq_action& how, std::string_view sink,
               const record& one) {
    const auto id = record_id(sink, one.at);
    amqp_basic_properties_t properties{};
    properties._flags = AMQP_BASIC_DELIVERY_MODE_FLAG
                        | (id.empty() ? 0 : AMQP_BASIC_MESSAGE_ID_FLAG);
    properties.delivery_mode =
      how.persistent ? AMQP_DELIVERY_PERSISTENT : AMQP_DELIVERY_NONPERSISTENT;
    properties.message_id = amqp_bytes_of(id);
    channel_->publish(*one.parts[exchange_part], *one.parts[routing_key_part],
                      properties, *one.parts[body_part]);
  }

  /// @param taken  grows by those that are confirmed, also if this throws.
  void await_confirms(std::span<const record> batch, std::size_t& taken,
                      const patience& limit) {
    const auto first_tag = channel_->published() + 1 - batch.size();
    const auto taken_before = taken;
    confirms answers{first_tag, batch.size()};
    while (!answers.settled()) {
      const auto [id, fields] = channel_->next_method(limit);
      if (id == AMQP_BASIC_ACK_METHOD) {
        const auto* ack = static_cast<amqp_basic_ack_t*>(fields);
        answers.acknowledge(ack->delivery_tag, ack->multiple != 0);
      } else if (id == AMQP_BASIC_NACK_METHOD) {
        const auto* nack = static_cast<amqp_basic_nack_t*>(fields);
        answers.refuse(
          nack->delivery_tag, nack->multiple != 0,
          unavailable("a queue of RabbitMQ is full or unavailable"));
      } else if (id == AMQP_BASIC_RETURN_METHOD) {
        note_return(*static_cast<amqp_basic_return_t*>(fields), batch,
                    first_tag, answers);
      }
      taken = taken_before + answers.taken();
    }
    if (answers.refusal())
      throw failure{*answers.refusal()};
  }

  const amqp_options& options_;
  std::optional<amqp_channel> channel_;
  outcome last_;
};

class rabbitmq_connector final : public connector {
public:
  explicit rabbitmq_connector(const boost::json::object& checked)
    : options_{.server = parse_endpoint(
                 text_of(checked, "server"),
                 static_cast<std::uint16_t>(integer_of(checked, "port")),
                 "server"),
               .virtual_host = text_of(checked, "virtual_host"),
               .username = text_of(checked, "username"),
               .password = secret_of(checked, "password"),
               .timeout = duration_of(checked, "timeout"),
               .tls = tls_options_of(checked)} {
    if (options_.virtual_host.size() > amqp_name_max)
      throw bad_setting{"virtual_host: must be at most 255 bytes"};
    options_.gate = login_gate{"amqp", options_.server.text(),
                               options_.username, options_.password};
  }

  std::unique_ptr<connection> open() const override {
    return std::make_unique<rabbitmq_connection>(options_);
  }

  std::unique_ptr<action> make_action(const boost::json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<rabbitmq_action>(parameters);
  }

private:
  amqp_options options_;
};

} // namespace

connector_type rabbitmq_type() {
  return {.name = "rabbitmq",
          .title = "RabbitMQ",
          .connector_settings = rabbitmq_settings,
          .action_parameters = rabbitmq_parameters,
          .make = construct<rabbitmq_connector>};
}

} // namespace troupe::rules::connectors
