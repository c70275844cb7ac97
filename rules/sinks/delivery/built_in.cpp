#include "rules/sinks/delivery/built_in.hpp"

#include "base/secrets.hpp"
#include "protocol/codec.hpp"
#include "protocol/properties.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/connectors/source_mark.hpp"
#include "rules/sinks/input/message_columns.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/text_template.hpp"

#include <boost/json/object.hpp>

#include <cassert>
#include <map>
#include <mutex>
#include <set>

namespace troupe::rules::sinks {

namespace {

namespace json = boost::json;
using connectors::outcome;
using connectors::record;
using connectors::setting;
using protocol::detail::property_id;
using sql::text_template;

constexpr auto pattern = setting::kind::text_template;
constexpr setting declared[] = {
  {"topic", pattern, "Topic of the new message", {}, true},
  {"qos", pattern, "0, 1 or 2; that of the message if the output lacks it",
   "\"${qos}\""},
  {"retain", pattern, "true or false", "\"${retain}\""},
  {"payload", pattern, "The payload; if it is empty, the rule's output as JSON",
   "\"${payload}\""},
  {"user_properties", pattern, "A map in the rule's output",
   "\"${user_properties}\""},
  {"mqtt_properties.Payload-Format-Indicator", pattern, "0 or 1"},
  {"mqtt_properties.Message-Expiry-Interval", pattern,
   "Seconds; by default, what is left of the message's interval"},
  {"mqtt_properties.Content-Type", pattern, "A text"},
  {"mqtt_properties.Response-Topic", pattern, "A topic name"},
  {"mqtt_properties.Correlation-Data", pattern, "Any bytes"},
  {"dead_letter_topic", setting::kind::text,
   "The topic for messages that cannot be published", "\"$dead/republish\""},
  {"direct_dispatch", setting::kind::ignored},
};

/// Places in `record::parts`.
struct part {
  enum : std::uint8_t {
    topic,
    payload,
    qos,
    retain,
    expiry,
    properties,
    origin
  };
};

constexpr std::size_t string_max = 65'535; // 1.5.4

bool is_string(std::string_view x) {
  return x.size() <= string_max && protocol::is_valid_utf8(x);
}

/// A template of which not each result will do.
class argument {
public:
  using test = bool (*)(std::string_view);

  argument(const json::object& all, std::string_view name,
           std::string_view must = {}, test fits = nullptr)
    : name_(name),
      must_(must),
      fits_(fits) {
    try {
      text_ = text_template::parse(connectors::text_of(all, name));
    } catch (const sql::syntax_error& e) {
      throw connectors::bad_setting{"args." + std::string{name} + ": "
                                    + e.what()};
    }
    if (sql::arena memory; text_.is_constant())
      render({}, memory);
  }

  const text_template& text() const { return text_; }
  /// Nullopt: it is empty, or it is one placeholder, which is missing.
  std::optional<std::string> render(sql::value output,
                                    sql::arena& memory) const {
    auto made =
      connectors::render_optional(text_, name_, output, memory).value_or("");
    if (made.empty())
      return std::nullopt;
    if (fits_ != nullptr && !fits_(made))
      throw connectors::bad_setting{
        "args." + std::string{name_} + ": must be " + std::string{must_}
        + ", and is " + protocol::json_string(protocol::shortened(made, 100))};
    return made;
  }

private:
  std::string_view name_;
  std::string_view must_;
  test fits_;
  text_template text_;
};

class republish final : public connectors::action {
public:
  explicit republish(const json::object& x)
    : topic_(x, "topic", "a topic name without wildcards, outside $SYS/",
             [](auto y) { return wrong_with_topic(y).empty(); }),
      payload_(x, "payload"),
      qos_(x, "qos", "0, 1 or 2",
           [](auto y) { return base::to_number(y).value_or(3) <= 2; }),
      retain_(x, "retain", "true or false",
              [](auto y) { return y == "true" || y == "false"; }),
      users_(x, "user_properties"),
      format_(x, "mqtt_properties.Payload-Format-Indicator", "0 or 1",
              [](auto y) { return y == "0" || y == "1"; }),
      expiry_(x, "mqtt_properties.Message-Expiry-Interval", "seconds",
              [](auto y) { return base::to_number(y).has_value(); }),
      type_(x, "mqtt_properties.Content-Type", "a short text", &is_string),
      response_(x, "mqtt_properties.Response-Topic", "a topic name",
                &protocol::is_valid_topic_name),
      correlation_(x, "mqtt_properties.Correlation-Data", "below 64 KiB",
                   [](auto y) { return y.size() <= string_max; }) {
    for (const auto& piece : topic_.text().pieces())
      if (!piece.is_placeholder && protocol::has_wildcard(piece.text))
        throw connectors::bad_setting{"args.topic: must have no + and no #"};
  }

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    to.parts.reserve(part::origin + 1);
    to.parts.resize(part::origin);
    to.parts[part::topic] = topic_.render(output, memory);
    if (!to.parts[part::topic])
      throw std::invalid_argument{
        "args.topic: " + topic_.text().source()
        + " is empty or missing in the rule's output"};
    to.parts[part::payload] = payload_.text().source().empty()
                                ? to_json(output)
                                : connectors::render_payload(
                                    payload_.text(), "payload", output, memory);
    to.parts[part::qos] = qos_.render(output, memory);
    if (!to.parts[part::qos])
      to.parts[part::qos] = inherited_qos(to, memory);
    to.parts[part::retain] = retain_.render(output, memory);
    to.parts[part::expiry] = expiry_.render(output, memory);
    // An event only reports on a message, and does not expire with it.
    if (to.expires_at
        && (to.parts[part::expiry] || columns_of_input(to).kind().event))
      to.expires_at.reset();
    to.parts[part::properties] = properties_of(output, memory);
  }

  /// Whether a source has published the same message to the same topic.
  bool is_echo(const record& made, std::string_view) const override {
    const auto& x = made.parts;
    return connectors::source_mark{made}.was_published(
             *x[part::topic], *base::to_number(*x[part::qos]),
             x[part::retain] == "true")
           && std::ranges::equal(connectors::bytes_in(*x[part::payload]),
                                 made.message->payload())
           && (x[part::properties]->empty()
               || std::ranges::equal(connectors::bytes_in(*x[part::properties]),
                                     made.message->properties()));
  }

private:
  static message_columns columns_of_input(const record& made) {
    assert(made.message != nullptr);
    return {*made.message, {}, made.at.received_ms};
  }

  /// Events and the records of queues are stored like QoS 1 messages.
  static std::string inherited_qos(const record& made, sql::arena& memory) {
    const auto input = columns_of_input(made);
    const auto qos =
      input.kind().event ? sql::value{} : input.get("qos", memory);
    return qos.is_integer() ? to_text(qos) : "1";
  }

  std::string properties_of(sql::value output, sql::arena& memory) const {
    protocol::byte_buffer all;
    if (const auto x = format_.render(output, memory)) {
      all.append_u8(
        static_cast<std::uint8_t>(property_id::payload_format_indicator));
      all.append_u8(x == "1" ? 1 : 0);
    }
    const auto put = [&](property_id id, const argument& what) {
      if (const auto x = what.render(output, memory)) {
        all.append_u8(static_cast<std::uint8_t>(id));
        all.append_u16(static_cast<std::uint16_t>(x->size()));
        all.append(std::string_view{*x});
      }
    };
    put(property_id::content_type, type_);
    put(property_id::response_topic, response_);
    put(property_id::correlation_data, correlation_);
    if (const auto x = users_.render(output, memory))
      put_user_properties(parse_json(*x, memory).value_or(sql::value{}), all);
    return {all.view().begin(), all.view().end()};
  }

  static void put_user_properties(sql::value all, protocol::byte_buffer& to) {
    constexpr auto wrong = "args.user_properties: must be a map of short texts";
    if (!all.is_map())
      throw std::invalid_argument{wrong};
    for (const auto& x : all.as_map()) {
      const auto text = to_text(x.value);
      if (!is_string(x.key) || !is_string(text))
        throw std::invalid_argument{wrong};
      protocol::append_user_property(to, x.key, text);
    }
  }

  argument topic_, payload_, qos_, retain_, users_;
  argument format_, expiry_, type_, response_, correlation_;
};

/// Adds the later messages of each topic that has one in doubt or refused, so
/// that the topic ends with its newest message after the next try.
std::vector<std::size_t>
with_later_messages(std::span<const shard_port::publication> all,
                    const std::vector<std::size_t>& failed) {
  std::vector<std::size_t> again;
  std::set<std::string_view> doubted;
  std::set<std::string_view> refused;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto& x = all[i];
    const bool has_failed = std::ranges::binary_search(failed, i);
    if (has_failed && !x.lacks_room && x.unjudged.empty())
      doubted.insert(x.message->topic());
    if (x.lacks_room && x.delay_seconds == 0)
      refused.insert(x.message->topic());
    const bool keeps_order = x.delay_seconds == 0
                             && (x.message->qos() != protocol::qos::at_most_once
                                 || x.message->retain());
    if (has_failed || doubted.contains(x.message->topic())
        || (keeps_order && refused.contains(x.message->topic())))
      again.push_back(i);
  }
  return again;
}

/// Sends the records of one `republish`. Thread-safe.
class republisher {
public:
  outcome operator()(shard_port& to, std::span<const record> what,
                     const std::stop_token& stop);

private:
  void recall_refusals(std::span<shard_port::publication> all) {
    const std::lock_guard lock(mutex_);
    for (auto& x : all)
      x.lacks_room =
        !refused_.empty() && x.delay_seconds == 0
        && refused_.erase({x.writer.shard, std::string{x.message->topic()}})
             != 0;
  }
  void note_refusals(std::span<const shard_port::publication> all) {
    const std::lock_guard lock(mutex_);
    for (const auto& x : all)
      if (x.lacks_room && x.delay_seconds == 0)
        refused_.emplace(x.writer.shard, x.message->topic());
  }

  std::mutex mutex_;
  /// The input's shard and the output's topic, until the next try.
  std::set<std::pair<std::uint16_t, std::string>> refused_;
};

outcome republisher::operator()(shard_port& to, std::span<const record> what,
                                const std::stop_token& stop) {
  std::vector<shard_port::publication> all;
  std::vector<std::size_t> places; // of each of `all` among the records
  const auto now = to.now();
  for (const auto& one : what) {
    const auto& x = one.parts;
    auto expiry = base::to_number(x[part::expiry].value_or(""));
    if (one.expires_at)
      expiry = one.take_remaining_expiry();
    if (one.has_expired)
      continue;
    places.push_back(static_cast<std::size_t>(&one - what.data()));
    const auto when = protocol::parse_delayed_topic(*x[part::topic])
                        .value()
                        .value_or(protocol::delayed_topic{0, *x[part::topic]});
    all.push_back(
      {protocol::message::make(
         {.topic = when.topic,
          .payload = connectors::bytes_in(*x[part::payload]),
          .properties = {connectors::bytes_in(*x[part::properties])},
          .qos = static_cast<protocol::qos>(*base::to_number(*x[part::qos])),
          .retain = x[part::retain] == "true",
          .message_expiry_interval = expiry,
          .received_at = now,
          .origin = *x[part::origin]}),
       when.delay_seconds, when.delay_seconds == 0, true, true});
    all.back().unjudged = to.size_refusal(*all.back().message);
    all.back().is_reply = one.at.sequence != 0;
    all.back().writer = {one.at.shard, one.at.leader_term};
  }
  if (all.empty())
    return {};
  recall_refusals(all);
  auto left = publish_refused_first(to, all, {}, stop);
  if (left.empty())
    return {};
  note_refusals(all);
  const auto records_at = [&](std::vector<std::size_t> some) {
    for (auto& at : some)
      at = places[at];
    return some;
  };
  if (std::ranges::none_of(
        left, [&](std::size_t at) { return all[at].unjudged.empty(); })) {
    auto reason = std::move(all[left.front()].unjudged);
    return {outcome::kind::rejected, std::move(reason), 0,
            records_at(std::move(left))};
  }
  return {
    outcome::kind::unavailable,
    "there is no disk space for the message, or the cluster has no quorum", 0,
    records_at(with_later_messages(all, left))};
}

class console final : public connectors::action {
public:
  explicit console(const json::object& x)
    : prefix_("rule " + connectors::text_of(x, "rule") + ": ") {}
  void render(const sql::value& output, sql::arena&,
              record& to) const override {
    to.parts.emplace_back(prefix_ + to_json(output));
  }

private:
  std::string prefix_;
};

struct console_printer {
  outcome operator()(shard_port& to, std::span<const record> what,
                     const std::stop_token&) const {
    for (const auto& x : what)
      to.log(false, "rule.console", *x.parts.front());
    return {};
  }
};

/// This node as a target: it is always there, and its own connection.
template <class Action, class Sender>
class own_node final : public connectors::connector,
                       public connectors::connection {
public:
  explicit own_node(shard_port& port,
                    std::shared_ptr<Sender> sender = std::make_shared<Sender>())
    : port_(port),
      sender_(std::move(sender)) {}
  std::unique_ptr<connection> open() const override {
    return std::make_unique<own_node>(port_, sender_);
  }
  std::unique_ptr<connectors::action>
  make_action(const json::object& parameters, std::size_t) const override {
    return std::make_unique<Action>(parameters);
  }
  outcome check(std::stop_token) override { return {}; }
  outcome check(const connectors::action&, std::stop_token) override {
    return {};
  }
  outcome send(const connectors::action&, std::string_view,
               std::span<const record> what, std::stop_token stop) override {
    return (*sender_)(port_, what, stop);
  }

private:
  shard_port& port_;
  std::shared_ptr<Sender> sender_;
};

} // namespace

connectors::settings republish_arguments() { return declared; }

std::unique_ptr<connectors::action>
make_republish(const json::object& arguments) {
  return std::make_unique<republish>(arguments);
}

std::unique_ptr<connectors::connector> republish_connector(shard_port& to) {
  return std::make_unique<own_node<republish, republisher>>(to);
}

std::unique_ptr<connectors::connector> console_connector(shard_port& to) {
  return std::make_unique<own_node<console, console_printer>>(to);
}

std::vector<std::size_t>
publish_refused_first(shard_port& to, std::span<shard_port::publication> all,
                      const protocol::topic_keys& keys,
                      const std::stop_token& stop) {
  if (std::ranges::none_of(all, &shard_port::publication::lacks_room))
    return to.publish(all, stop);
  std::set<std::size_t> left;
  const auto send = [&](const std::vector<std::size_t>& places) {
    std::vector<shard_port::publication> some;
    some.reserve(places.size());
    for (const auto i : places)
      some.emplace_back(all[i]).lacks_room = false;
    for (const auto i : to.publish(some, stop))
      left.insert(places[i]);
    for (std::size_t i = 0; i < some.size(); ++i)
      all[places[i]] = std::move(some[i]);
  };
  std::map<std::uint64_t, std::size_t> first_refused;
  std::map<std::size_t, std::size_t> waits_for;
  std::vector<std::size_t> ready;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto key = keys.hash_of(all[i].message->topic());
    if (first_refused.contains(key))
      waits_for[i] = first_refused[key];
    else
      ready.push_back(i);
    if (all[i].lacks_room)
      first_refused.try_emplace(key, i);
  }
  send(std::exchange(ready, {}));
  for (const auto& [i, first] : waits_for) {
    all[i].lacks_room = all[first].lacks_room;
    if (left.contains(first) && all[first].unjudged.empty())
      left.insert(i);
    else
      ready.push_back(i);
  }
  send(ready);
  return {left.begin(), left.end()};
}

std::string_view wrong_with_topic(std::string_view topic) {
  constexpr std::size_t most_levels = 128;
  if (!protocol::is_valid_topic_name(topic))
    return "must be a topic name, without + and #";
  if (protocol::level_count(topic) > most_levels)
    return "must have at most 128 levels";
  const auto delayed = protocol::parse_delayed_topic(topic);
  if (!delayed)
    return "must have seconds and a topic after $delayed/";
  return (delayed.value() ? delayed.value()->topic : topic).starts_with("$SYS/")
           ? "must not be below $SYS/"
           : "";
}

} // namespace troupe::rules::sinks
