#include "actors/clients/access/held_filters.hpp"

#include "auth/placeholders.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

std::string_view unmounted_filter(const auth::identity& who,
                                  std::string_view filter) {
  return filter.substr(
    filter.starts_with(who.mountpoint) ? who.mountpoint.size() : 0);
}

} // namespace

std::vector<std::string_view> filters_for_acl(const mqtt_options& mqtt,
                                              const auth::identity& who,
                                              const subscription_info& one) {
  if (!one.sent || mqtt.acl_sees_rewritten_filter)
    return {unmounted_filter(who, one.filter)};
  return {one.sent->texts.begin(), one.sent->texts.end()};
}

bool is_auto_subscribed(const mqtt_options& mqtt, const auth::identity& who,
                        std::string_view filter) {
  return std::ranges::any_of(mqtt.auto_subscriptions, [&](const auto& entry) {
    const auto own = auth::filled(entry.filter, who, {});
    return own && *own == filter;
  });
}

std::vector<std::string_view> filters_to_hold(const mqtt_options& mqtt,
                                              const auth::identity& who,
                                              const subscription_info& one) {
  const auto is_automatic = [&](std::string_view filter) {
    return is_auto_subscribed(mqtt, who, filter);
  };
  if (is_automatic(unmounted_filter(who, one.filter))
      || (one.sent && std::ranges::any_of(one.sent->texts, is_automatic)))
    return {};
  return filters_for_acl(mqtt, who, one);
}

} // namespace troupe::actors
