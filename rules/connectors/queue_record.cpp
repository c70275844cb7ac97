#include "rules/connectors/queue_record.hpp"

#include "protocol/codec.hpp"
#include "protocol/topic.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {
namespace {

/// Returns what a topic for records has to be and is not; empty if it is fine.
std::string_view fault_of_local_topic(std::string_view topic) {
  constexpr std::size_t levels_max = 128;
  if (!protocol::is_valid_topic_name(topic))
    return "must be a topic name in UTF-8, without + and #";
  if (topic.starts_with('$'))
    return "must not begin with $";
  return protocol::level_count(topic) > levels_max
           ? "must have at most 128 levels"
           : "";
}

std::string user_properties_of(const queue_record& from) {
  const auto is_mqtt_string = [](std::string_view text) {
    return text.size() <= UINT16_MAX && protocol::is_valid_utf8(text);
  };
  protocol::byte_buffer all;
  for (const auto& [name, text] : from.headers)
    if (is_mqtt_string(name) && is_mqtt_string(text))
      protocol::append_user_property(all, name, text);
  return {all.view().begin(), all.view().end()};
}

/// The result lacks the column `value`, which rules read from the payload.
sql::map_builder columns_of_record(const queue_record& from,
                                   sql::arena& memory) {
  using sql::value;
  sql::map_builder headers{memory, from.headers.size()};
  for (const auto& [name, text] : from.headers)
    headers.put(name, value::text(text));
  sql::map_builder all{memory};
  all.put("topic", value::text(from.topic));
  all.put("key", from.key ? value::text(*from.key) : value::null());
  all.put("headers", headers.finish());
  all.put("offset", value::integer(from.offset));
  all.put("ts", value::integer(from.written_ms));
  for (const auto& column : from.more_columns)
    all.put(column.key, column.value);
  return all;
}

} // namespace

record_mapping::record_mapping(
  const boost::json::object& parameters,
  std::initializer_list<std::string_view> more_columns)
  : local_topic_{parameter_template(parameters, "local.topic")},
    payload_bytes_max_{static_cast<std::size_t>(
      integer_of(parameters, "local.max_payload_bytes"))} {
  std::vector<std::string_view> known{"topic",   "key",    "value",
                                      "headers", "offset", "ts"};
  known.insert(known.end(), more_columns);
  std::string sample;
  for (const auto& piece : local_topic_.pieces()) {
    sample += piece.is_placeholder ? "x" : piece.text;
    const auto* column = piece.path.empty()
                           ? nullptr
                           : std::get_if<std::string>(&piece.path.front());
    if (!piece.is_placeholder
        || (column != nullptr && std::ranges::count(known, *column) != 0))
      continue;
    std::string names;
    for (const auto name : known)
      names += (names.empty() ? "" : ", ") + std::string{name};
    throw bad_setting{"parameters.local.topic: " + cited(piece.text)
                      + " is not a column of a record; use one of " + names};
  }
  if (const auto fault = fault_of_local_topic(sample);
      !sample.empty() && !fault.empty())
    throw bad_setting{"parameters.local.topic: " + std::string{fault}};
}

std::string record_mapping::local_topic_of(sql::value columns) {
  std::string topic;
  for (const auto& piece : local_topic_.pieces()) {
    const auto part = piece.look_up(columns, memory_);
    // Without this part the topic would be that of other receivers.
    if (is_missing(part) || (part.is_text() && part.size() == 0))
      throw unfit_output{"it has no ${" + piece.text + "} for local.topic"};
    sql::append_text(topic, part);
  }
  if (const auto fault = fault_of_local_topic(topic); !fault.empty())
    throw unfit_output{"its local topic " + cited(topic) + ' '
                       + std::string{fault}};
  return topic;
}

arrival record_mapping::map(const queue_record& from) {
  arrival made{.topic = std::string{from.topic},
               .local_topic = {},
               .payload = std::string{from.value},
               .properties = user_properties_of(from),
               .qos = 1,
               .columns = "{}",
               .written_ms = from.written_ms};
  try {
    memory_.reset();
    auto columns = columns_of_record(from, memory_);
    made.columns = sql::to_json(columns.finish());
    if (!has_local_topic())
      return made;
    columns.put("value", sql::value::text(from.value));
    made.local_topic = local_topic_of(columns.finish());
    if (const auto size = made.payload.size() + made.properties.size();
        size > payload_bytes_max_)
      throw unfit_output{"it is too large: it has " + std::to_string(size)
                         + " bytes, and local.max_payload_bytes is "
                         + std::to_string(payload_bytes_max_)};
  } catch (const std::exception& fault) {
    made.defect = "the record at " + std::string{from.place} + " of "
                  + cited(from.topic) + ": " + fault.what();
  }
  return made;
}

} // namespace troupe::rules::connectors
