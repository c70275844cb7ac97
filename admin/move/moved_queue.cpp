#include "admin/move/moved_queue.hpp"

#include "rules/connectors/mqtt/mqtt_client.hpp"

#include <algorithm>
#include <unordered_map>

namespace troupe::admin::move {

namespace {

/// A staged message has this number as its publisher, plus the Packet
/// Identifier that the other broker gave it.
constexpr std::uint64_t staged_publisher = 0x6D6F'7665'0000'0000;

protocol::message_ptr with_publisher(const protocol::message& message,
                                     std::uint64_t publisher) {
  auto parts = message.parts();
  parts.publisher = publisher;
  return protocol::message::make(parts);
}

/// Is equal for the copies of a message on both brokers. EMQX reorders
/// properties.
std::string content_of(const protocol::message& message) {
  auto properties = own_properties(message.properties());
  std::ranges::sort(properties);
  std::string content{message.topic()};
  content += '\0';
  for (const auto& one : properties)
    content += one;
  content += '\0';
  return content.append(rules::connectors::text_in(message.payload()));
}

} // namespace

std::vector<std::string> own_properties(protocol::bytes_view encoded) {
  using namespace rules::connectors;
  std::vector<std::string> all;
  while (!encoded.empty()) {
    const auto one = encoded.first(protocol::detail::property_size(encoded));
    encoded = encoded.subspan(one.size());
    bool is_mark = false;
    protocol::for_each_user_property(one, [&](std::string_view name, auto) {
      is_mark =
        name == origin_name || name == via_name || name == record_id_name;
    });
    if (!is_mark)
      all.emplace_back(text_in(one));
  }
  return all;
}

std::string returned_id(const protocol::message& message) {
  return "back-"
         + std::to_string(message.accepted_at().time_since_epoch().count());
}

std::size_t bytes_of(const message_list& messages) {
  std::size_t bytes = 0;
  for (const auto& one : messages)
    bytes += one.what.message->memory();
  return bytes;
}

bool is_staged(const shard::kept_message& one) {
  return (one.what.message->publisher() & ~std::uint64_t{0xFFFF})
         == staged_publisher;
}

void stage(message_list& kept, std::span<const remote_packet> packets) {
  // Only the first packets were in flight to the device. They keep their Packet
  // Identifiers, by which it recognizes a QoS 2 message that it has already.
  bool was_in_flight = kept.empty();
  for (const auto& packet : packets) {
    const auto publisher = staged_publisher + packet.packet_identifier;
    const auto is_same = [&](const shard::kept_message& one) {
      return one.what.message->publisher() == publisher
             && content_of(*one.what.message) == content_of(*packet.message);
    };
    was_in_flight = was_in_flight && (packet.dup || !packet.message);
    if (packet.message ? packet.dup && std::ranges::any_of(kept, is_same)
                       : !was_in_flight)
      continue;
    protocol::outbound copy;
    copy.message = packet.message
                     ? with_publisher(*packet.message, publisher)
                     : protocol::message::make( // Only its PUBREL is sent.
                       {.topic = "$move", .qos = protocol::qos::exactly_once});
    copy.qos = copy.message->qos();
    copy.retain = copy.message->retain();
    kept.emplace_back(std::move(copy),
                      was_in_flight ? packet.packet_identifier : 0,
                      !packet.message);
  }
}

void settle(message_list& kept, const message_list& backlog,
            std::size_t late_from, const message_list& later_backlog) {
  struct copies {
    std::size_t here = 0;
    std::size_t late = 0;
    std::size_t here_later = 0;
    std::size_t removed = 0;
  };
  std::unordered_map<std::string, copies> by_content;
  const auto copies_of = [&](const shard::kept_message& one) -> copies& {
    return by_content[content_of(*one.what.message)];
  };
  for (std::size_t i = 0; i < kept.size(); ++i)
    if (!is_staged(kept[i]))
      ++copies_of(kept[i]).here;
    else if (i >= late_from)
      ++copies_of(kept[i]).late;
  for (const auto& one : backlog)
    ++copies_of(one).here;
  for (const auto& one : later_backlog)
    ++copies_of(one).here_later;
  // The backlog continues the queue, so they share the newest messages.
  for (auto one = kept.rbegin(); one != kept.rend(); ++one) {
    if (!is_staged(*one))
      continue;
    auto& count = copies_of(*one);
    const auto shared =
      std::max(count.here, std::min(count.late, count.here_later));
    one->what.message = count.removed++ < shared
                          ? protocol::message_ptr{}
                          : with_publisher(*one->what.message, 0);
  }
  std::erase_if(kept, [](const auto& one) { return !one.what.message; });
}

} // namespace troupe::admin::move
