#include "actors/tenants/topic_mount.hpp"

#include "devices/topics.hpp"
#include "protocol/topic.hpp"

namespace troupe::actors {

std::string_view without_delay(std::string_view topic) noexcept {
  const auto delayed = protocol::parse_delayed_topic(topic);
  return delayed && delayed.value() ? delayed.value()->topic : topic;
}

std::string topic_mount::prepend(std::string_view topic) const {
  return std::string{prefix_}.append(topic);
}

std::string_view topic_mount::add(std::string_view filter,
                                  std::string& room) const {
  // A tenant must not read the answers that devices of others send.
  if (empty() || (filter.starts_with(reply_topics) && !kind_.has_tenant)
      || (filter.starts_with(devices::things_prefix) && kind_.is_device))
    return filter;
  return room.assign(prefix_).append(filter);
}

std::string_view topic_mount::add_to_publication(std::string_view topic,
                                                 bool is_kept,
                                                 std::string& room) const {
  // An answer to an HTTP request leaves the tenant, unless it is to be kept.
  return topic.starts_with(reply_topics) && !is_kept ? topic : add(topic, room);
}

bool topic_mount::may_omit(std::string_view filter) const noexcept {
  return !empty() && !kind_.is_device
         && !devices::parse_topic(filter).device.empty();
}

} // namespace troupe::actors
