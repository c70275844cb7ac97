#include "rules/connectors/rocketmq/send_action.hpp"

#include "base/utf8.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/connectors/rocketmq/message.hpp"

namespace troupe::rules::connectors::rocketmq {
namespace {

constexpr auto send_parameters = joined(
  std::to_array<setting>({
    {"topic",
     setting::kind::text_template,
     "The topic in RocketMQ. It must exist.",
     {},
     true},
    {"template", setting::kind::text_template,
     "The body template. If it is empty, the rule's output is sent as JSON.",
     R"("")"},
    {"key", setting::kind::text_template,
     "The key template, such as ${clientid}. Without it, messages have no key.",
     R"("")"},
    {"tag", setting::kind::text_template,
     "The template of the tag by which consumers filter.", R"("")"},
    {"strategy", setting::kind::text,
     "What chooses the queue: the MQTT topic (also with roundrobin), or the "
     "key.",
     R"("topic")", false, "topic|key_dispatch|roundrobin"},
  }),
  ignored("sync_timeout", "refresh_interval", "send_buffer"));

constexpr auto name_rule = "up to 127 letters, digits and the characters %|_- "
                           "together with the namespace";
/// All properties of a message must fit into 32 KB.
constexpr std::size_t property_bytes_max = 8'192;
/// The fields and properties that Troupe and the broker add to a message.
constexpr std::size_t message_overhead = 384;

bool is_valid_name(const std::string& prefix, const std::string& name) {
  return is_word(name, "%|_-") && prefix.size() + name.size() <= 127;
}

std::string render_property(const sql::text_template& text,
                            const std::string& name, sql::value output,
                            sql::arena& memory) {
  auto made = render_optional(text, name, output, memory).value_or("");
  // With a separator, a publisher could add properties such as a delay.
  if (made.size() > property_bytes_max || !base::is_utf8(made)
      || made.find_first_of(property_separators) != std::string::npos)
    throw unfit_output{"the " + name + " " + cited(made) + " is not up to "
                       + std::to_string(property_bytes_max)
                       + " bytes of UTF-8 without the bytes 1 and 2"};
  return made;
}

} // namespace

std::string full_name(const std::string& prefix, const std::string& name,
                      std::string_view setting_name) {
  if (!is_valid_name(prefix, name))
    throw bad_setting{std::string{setting_name} + ": must be " + name_rule};
  return prefix + name;
}

settings send_action::parameters() { return send_parameters; }

std::size_t send_action::stored_size(const record& of) {
  std::size_t size = message_overhead;
  for (const auto& one : of.parts)
    size += one->size();
  return size;
}

send_action::send_action(const boost::json::object& given, std::string prefix,
                         std::size_t size_max)
  : topic_{parameter_template(given, "topic")},
    key_{parameter_template(given, "key")},
    tag_{parameter_template(given, "tag")},
    body_{parameter_template(given, "template")},
    prefix_{std::move(prefix)},
    by_key_{text_of(given, "strategy") == "key_dispatch"},
    size_max_{size_max} {
  if (topic_.is_constant())
    constant_topic_ = full_name(prefix_, topic_.source(), "parameters.topic");
  if (by_key_ && key_.pieces().empty())
    throw bad_setting{"parameters.key: is needed with key_dispatch"};
}

void send_action::render(const sql::value& output, sql::arena& memory,
                         record& to) const {
  const auto name = render_name(topic_, "topic", output, memory);
  if (!is_valid_name(prefix_, name))
    throw unfit_output{"the topic " + cited(name) + " is not " + name_rule};
  to.parts.resize(4);
  to.parts[topic] = prefix_ + name;
  to.parts[key] = render_property(key_, "key", output, memory);
  to.parts[tag] = render_property(tag_, "tag", output, memory);
  if (by_key_ && to.parts[key]->empty())
    throw unfit_output{
      "the key, which key_dispatch needs, is missing in the rule's output"};
  to.parts[body] = body_.source().empty()
                     ? sql::to_json(output)
                     : render_payload(body_, "template", output, memory);
  if (const auto size = stored_size(to); size > size_max_)
    throw unfit_output{"the message is too large: " + std::to_string(size)
                       + " bytes are more than max_message_bytes"};
}

} // namespace troupe::rules::connectors::rocketmq
