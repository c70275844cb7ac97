#include "actors/clients/connection/topic_aliases.hpp"

#include "actors/clients/connection/end_reasons.hpp"

#include <algorithm>

namespace troupe::actors {

using protocol::reason_code;

std::optional<topic_aliases::violation>
topic_aliases::resolve(protocol::publish_packet& in, std::uint16_t most) {
  const std::size_t alias = in.topic_alias;
  if (alias > most)
    return violation{reason_code::topic_alias_invalid,
                     beyond("Topic Alias", alias,
                            "the Topic Alias Maximum of the CONNACK", most)};
  if (in.topic.empty()) {
    in.topic = topic_of(in.topic_alias);
    if (in.topic.empty())
      return violation{reason_code::protocol_error, "unknown Topic Alias"};
    return std::nullopt;
  }
  if (inbound_.size() < alias)
    inbound_.resize(alias);
  auto& topic = inbound_[alias - 1];
  inbound_bytes_ -= static_cast<std::uint32_t>(topic.size());
  inbound_bytes_ += static_cast<std::uint32_t>(in.topic.size());
  if (topic != in.topic) // An assignment would keep the room of a longer topic.
    std::string{in.topic}.swap(topic);
  return std::nullopt;
}

bool topic_aliases::fits(const protocol::publish_packet& in,
                         std::size_t bytes_max) const noexcept {
  const std::size_t alias = in.topic_alias;
  const auto replaced =
    alias <= inbound_.size() ? inbound_[alias - 1].size() : 0;
  const auto table = std::max(alias, inbound_.size()) * sizeof(std::string);
  return in.topic.size() <= replaced
         || table + inbound_bytes_ + in.topic.size() - replaced <= bytes_max;
}

protocol::delivery topic_aliases::name(const protocol::message& message,
                                       protocol::delivery how,
                                       protocol::protocol_version version,
                                       std::size_t packet_limit) {
  if (const auto found = outbound_.find(std::string{message.topic()});
      found != outbound_.end()) {
    how.topic_alias = found->second;
    how.omit_topic = true;
    return how;
  }
  if (outbound_.size() >= outbound_max_)
    return how;
  how.topic_alias = static_cast<std::uint16_t>(outbound_.size() + 1);
  if (protocol::encoded_message_size(message, how, version) > packet_limit)
    how.topic_alias = 0; // it fits only without
  else
    outbound_.emplace(message.topic(), how.topic_alias);
  return how;
}

} // namespace troupe::actors
