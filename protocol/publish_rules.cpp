#include "protocol/publish_rules.hpp"

#include "protocol/topic.hpp"

namespace troupe::protocol {

namespace {

/// The broker's own topics are below `$SYS/brokers`, so they never match.
bool is_own_bridge_state(std::string_view topic,
                         std::string_view client_id) noexcept {
  constexpr std::string_view prefix = "$SYS/broker/connection/";
  if (client_id.empty() || !topic.starts_with(prefix))
    return false;
  topic.remove_prefix(prefix.size());
  return topic.starts_with(client_id)
         && topic.substr(client_id.size()) == "/state";
}

} // namespace

publish_answer check_publish(const publish_packet& in,
                             const publish_limits& limits,
                             bool allowed) noexcept {
  using way = publish_answer::way;
  // Each answer is built in place, because copying a struct whose fields were
  // just written stalls the CPU.
  std::string_view topic;
  std::uint32_t delay_seconds = 0;
  const auto no = [&](way what, reason_code why) {
    return publish_answer{what, why, topic, delay_seconds};
  };
  if (static_cast<unsigned>(in.qos) > limits.maximum_qos) // [MQTT-3.2.2-11]
    return no(way::close, reason_code::qos_not_supported);
  if (in.retain && !limits.retain_available) // [MQTT-3.2.2-14]
    return no(way::close, reason_code::retain_not_supported);
  if (!allowed)
    return no(way::refuse, reason_code::not_authorized);
  topic = in.topic;
  if (in.topic.starts_with('$')
      && !is_own_bridge_state(in.topic, limits.client_id)) {
    const auto delayed = parse_delayed_topic(in.topic);
    if (!delayed)
      return no(way::refuse, delayed.error());
    if (delayed.value()) {
      if (!limits.delayed_available)
        return no(way::refuse, reason_code::topic_name_invalid);
      delay_seconds = delayed.value()->delay_seconds;
      topic = delayed.value()->topic;
    }
    if (topic.starts_with("$SYS/") || topic.starts_with("$delayed/"))
      return no(way::refuse, reason_code::not_authorized);
  }
  // A topic has at most one level more than it has bytes.
  if (topic.size() >= limits.topic_levels
      && level_count(topic) > limits.topic_levels)
    return no(way::refuse, reason_code::topic_name_invalid);
  return {way::direct, reason_code::success, topic, delay_seconds};
}

} // namespace troupe::protocol
