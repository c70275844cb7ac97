#include "rules/sinks/parking/parking_entry.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::rules::sinks {
namespace {

namespace json = boost::json;

template <class Number>
void read_into(Number& number, const json::value& from) {
  number = from.to_number<Number>();
}

void append_message(const protocol::message& message, json::array& row,
                    std::string& bytes) {
  for (const std::string_view part :
       {message.topic(), connectors::text_in(message.payload()),
        connectors::text_in(message.properties()), message.origin()}) {
    row.emplace_back(part.size());
    bytes += part;
  }
  row.emplace_back(static_cast<int>(message.qos()));
  row.emplace_back(message.retain());
  if (const auto expiry = message.parts().message_expiry_interval)
    row.emplace_back(*expiry);
}

protocol::message_ptr take_message(const json::array& row,
                                   std::string_view& bytes,
                                   protocol::time_point stored_at) {
  const auto take = [&](std::size_t column) {
    const auto size = row.at(column).to_number<std::size_t>();
    return std::exchange(bytes, bytes.substr(size)).substr(0, size);
  };
  protocol::message_options parts{.topic = take(4),
                                  .payload = connectors::bytes_in(take(5)),
                                  .properties = {connectors::bytes_in(take(6))},
                                  .received_at = stored_at,
                                  .origin = take(7)};
  parts.qos = static_cast<protocol::qos>(row.at(8).to_number<std::uint8_t>());
  parts.retain = row.at(9).as_bool();
  if (row.size() > 10)
    parts.message_expiry_interval = row[10].to_number<std::uint32_t>();
  return protocol::message::make(parts);
}

} // namespace

std::string encode_parking_entry(const parking_entry& entry) {
  json::array rows;
  std::string bytes;
  const protocol::message* previous = nullptr;
  for (const auto& one : entry.outputs) {
    json::array row{one.at.sequence, one.at.item, one.at.received_ms,
                    one.at.clock_lead_ms};
    if (std::exchange(previous, one.message.get()) != one.message.get())
      append_message(*one.message, row, bytes);
    rows.push_back(std::move(row));
  }
  const auto& label = entry.label;
  json::object head{{"id", label.id},
                    {"rank", label.rank},
                    {"destination", label.destination},
                    {"partition", label.partition},
                    {"partitions", label.partitions},
                    {"stored", label.is_stored},
                    {"sequence", entry.delivered.first},
                    {"item", entry.delivered.second},
                    {"waiting", entry.waiting},
                    {"outputs", std::move(rows)}};
  if (label.topic) {
    head["topic"] = *label.topic;
    head["topic_keys"] =
      json::array(label.key_patterns.begin(), label.key_patterns.end());
  }
  return json::serialize(head) + '\n' + bytes;
}

parking_entry decode_parking_entry(const protocol::message& stored,
                                   std::uint16_t shard,
                                   std::uint64_t sequence) {
  auto bytes = connectors::text_in(stored.payload());
  const auto head = json::parse(bytes.substr(0, bytes.find('\n')));
  bytes.remove_prefix(bytes.find('\n') + 1);
  parking_entry entry;
  entry.label.id = head.at("id").as_string().c_str();
  read_into(entry.label.rank, head.at("rank"));
  read_into(entry.label.destination, head.at("destination"));
  read_into(entry.label.partition, head.at("partition"));
  read_into(entry.label.partitions, head.at("partitions"));
  entry.label.is_stored = head.at("stored").as_bool();
  if (const auto* topic = head.as_object().if_contains("topic")) {
    read_into(entry.label.topic.emplace(), *topic);
    for (const auto& pattern : head.at("topic_keys").as_array())
      entry.label.key_patterns.emplace_back(pattern.as_string());
  }
  read_into(entry.delivered.first, head.at("sequence"));
  read_into(entry.delivered.second, head.at("item"));
  read_into(entry.waiting, head.at("waiting"));
  protocol::message_ptr message;
  for (const auto& row : head.at("outputs").as_array()) {
    connectors::position at{shard};
    read_into(at.sequence, row.at(0));
    read_into(at.item, row.at(1));
    read_into(at.received_ms, row.at(2));
    read_into(at.clock_lead_ms, row.at(3));
    if (!message || row.as_array().size() > 4)
      message = take_message(row.as_array(), bytes, stored.received_at());
    const auto index = static_cast<std::uint32_t>(entry.outputs.size());
    entry.outputs.push_back({message, at,
                             entry.label.is_stored
                               ? output_key{at.sequence, at.item}
                               : output_key{sequence, index}});
  }
  return entry;
}

} // namespace troupe::rules::sinks
