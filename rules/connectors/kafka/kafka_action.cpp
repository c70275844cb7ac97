#include "rules/connectors/kafka/kafka_action.hpp"

#include "rules/connectors/connector.hpp"

#include <boost/json/object.hpp>

#include <librdkafka/rdkafka.h>

namespace troupe::rules::connectors {
namespace {

using kind = setting::kind;

constexpr auto declared = joined(
  std::to_array<setting>({
    {"topic", kind::text_template, "The topic in Kafka.", {}, true},
    {"message.key", kind::text_template,
     "The key template. Without it, messages have no key.",
     R"("${.clientid}")"},
    {"message.value", kind::text_template,
     "A template; ${.} is the rule's output as JSON.", R"("${.}")"},
    {"message.timestamp", kind::text_template,
     "The timestamp in milliseconds. The default is the time at which the "
     "message was received.",
     R"("${.timestamp}")"},
    {"partition_strategy", kind::text,
     "What chooses the partition: the MQTT topic (also with random), or the "
     "key.",
     R"("topic")", false, "topic|key_dispatch|random"},
    {"compression", kind::text, "The compression of batches.",
     R"("no_compression")", false, "no_compression|gzip|snappy|lz4|zstd"},
    {"exactly_once", kind::boolean,
     "Whether records are written in transactions, so that a read_committed "
     "consumer gets none twice."},
    {"cursor_topic", kind::text,
     "With exactly_once, the topic under which Kafka keeps the action's "
     "progress. The default is the action's topic."},
    {"kafka_headers", kind::text_template,
     "A map of headers: ${pub_props.'User-Property'}"},
    {"kafka_ext_headers", kind::any,
     R"([{"kafka_ext_header_key":"from","kafka_ext_header_value":"${topic}"}])"},
    {"kafka_header_value_encode_mode", kind::text,
     "With json, texts in headers are quoted.", R"("none")", false,
     "none|json"},
  }),
  ignored("required_acks", "max_batch_bytes", "max_inflight", "max_linger_time",
          "max_linger_bytes", "partition_count_refresh_interval",
          "partitions_limit", "buffer", "query_mode", "sync_query_timeout"));

constexpr auto header_settings = std::to_array<setting>({
  {"kafka_ext_header_key",
   kind::text_template,
   "The name of the header.",
   {},
   true},
  {"kafka_ext_header_value",
   kind::text_template,
   "The value of the header.",
   {},
   true},
});

constexpr auto topic_rule =
  "up to 249 letters, digits, dots, hyphens and underscores";

bool is_topic(std::string_view name) {
  return is_word(name, "._-") && name.size() <= 249 && name != "."
         && name != "..";
}

std::string cursor_topic_of(const boost::json::object& given,
                            const std::string& constant_topic) {
  if (!boolean_of(given, "exactly_once"))
    return {};
  auto named = text_of(given, "cursor_topic");
  if (named.empty() && constant_topic.empty())
    throw bad_setting{"parameters.cursor_topic: is needed with exactly_once if "
                      "topic has a placeholder; name any topic that exists"};
  if (named.empty())
    return constant_topic;
  if (!is_topic(named))
    throw bad_setting{std::string{"parameters.cursor_topic: must be "}
                      + topic_rule};
  return named;
}

kafka::compression compression_named(std::string_view name) {
  using kafka::compression;
  return name == "gzip"     ? compression::gzip
         : name == "snappy" ? compression::snappy
         : name == "lz4"    ? compression::lz4
         : name == "zstd"   ? compression::zstd
                            : compression::none;
}

} // namespace

settings kafka_action::parameters() { return declared; }

kafka_action::kafka_action(const boost::json::object& given,
                           std::size_t size_max)
  : topic_{parameter_template(given, "topic")},
    key_{parameter_template(given, "message.key")},
    value_{parameter_template(given, "message.value")},
    timestamp_{parameter_template(given, "message.timestamp")},
    header_map_{parameter_template(given, "kafka_headers")},
    constant_topic_{topic_.is_constant() ? topic_.source() : ""},
    cursor_topic_{cursor_topic_of(given, constant_topic_)},
    compression_{compression_named(text_of(given, "compression"))},
    by_key_{text_of(given, "partition_strategy") == "key_dispatch"},
    headers_as_json_{text_of(given, "kafka_header_value_encode_mode")
                     == "json"},
    size_max_{size_max} {
  if (topic_.is_constant() && !is_topic(constant_topic_))
    throw bad_setting{std::string{"parameters.topic: must be "} + topic_rule};
  if (by_key_ && key_.pieces().empty())
    throw bad_setting{"parameters.message.key: is needed with key_dispatch"};
  if (!header_map_.pieces().empty() && !is_one_placeholder(header_map_))
    throw bad_setting{"parameters.kafka_headers: must be one placeholder, such "
                      "as ${pub_props}"};
  for (const auto& item :
       objects_of(given, "kafka_ext_headers", header_settings))
    headers_.emplace_back(parameter_template(item, "kafka_ext_header_key"),
                          parameter_template(item, "kafka_ext_header_value"));
}

void kafka_action::render(const sql::value& output, sql::arena& memory,
                          record& to) const {
  auto& parts = to.parts;
  parts.assign(headers, std::nullopt);
  parts[topic] = render_name(topic_, "topic", output, memory);
  if (constant_topic_.empty() && !is_topic(*parts[topic]))
    throw unfit_output{"the topic " + cited(*parts[topic]) + " is not "
                       + topic_rule};
  parts[key] = render_optional(key_, "message.key", output, memory);
  if (by_key_ && !parts[key])
    throw unfit_output{
      "the key, which key_dispatch needs, is missing in the rule's output"};
  parts[value] = render_payload(value_, "message.value", output, memory);
  const auto time = integer_in(value_of(timestamp_, output, memory), memory);
  parts[timestamp] = std::to_string(time > 0 ? *time : to.at.timestamp_ms());
  add_headers(output, memory, to);
  std::size_t size = 0;
  for (const auto& one : parts)
    size += one ? one->size() : 0;
  if (size > size_max_)
    throw unfit_output{std::to_string(size)
                       + " bytes are more than max_message_bytes"};
}

std::chrono::milliseconds kafka_action::batch_time_min() const {
  // A transaction costs five requests, however few records it has.
  return std::chrono::milliseconds{is_exactly_once() ? 20 : 0};
}

std::uint32_t kafka_action::partition_hash(const record& made) const {
  const auto text = by_key_ ? std::string_view{*made.parts[key]} : made.topic;
  // The hash of Kafka's own clients.
  return static_cast<std::uint32_t>(rd_kafka_msg_partitioner_murmur2(
    nullptr, text.data(), text.size(), INT32_MAX, nullptr, nullptr));
}

void kafka_action::add_headers(sql::value output, sql::arena& memory,
                               record& to) const {
  const auto add = [&](std::string_view name, sql::value x) {
    // A publisher must not pass its message off as a repeat of another.
    if (x.is_undefined() || name == record_id_name)
      return;
    to.parts.emplace_back(name);
    to.parts.emplace_back(headers_as_json_ ? sql::to_json(x) : sql::to_text(x));
  };
  if (!header_map_.pieces().empty())
    if (const auto map = value_of(header_map_, output, memory); map.is_map())
      for (const auto& member : map.as_map())
        add(member.key, member.value);
  for (const auto& [name, text] : headers_)
    add(render_name(name, "kafka_ext_header_key", output, memory),
        value_of(text, output, memory));
}

} // namespace troupe::rules::connectors
