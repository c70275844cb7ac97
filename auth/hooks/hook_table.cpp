#include "auth/hooks/hook_table.hpp"

#include "protocol/topic.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::auth::hooks {

bool registration::wants(hook_point point,
                         std::string_view topic) const noexcept {
  const auto& all = filters[index_of(point)];
  return wants(point) && !topic.starts_with("$SYS/")
         && (all.empty()
             || std::any_of(all.begin(), all.end(), [topic](const auto& one) {
                  return protocol::matches(one, topic);
                }));
}

bool registration::wants(const hook_request& request) const noexcept {
  return request.message ? wants(request.point, request.message->topic())
                         : wants(request.point);
}

hook_points hook_table::points() const noexcept {
  hook_points all = 0;
  for (const auto& one : servers)
    all |= one.hooks.is_known ? one.hooks.points : ~hook_points{0};
  return all;
}

bool hook_table::wants(hook_point point,
                       std::string_view topic) const noexcept {
  return std::any_of(servers.begin(), servers.end(), [&](const entry& one) {
    return one.hooks.wants(point, topic);
  });
}

bool hook_table::needs_origin(std::string_view topic) const noexcept {
  return wants(hook_point::message_delivered, topic)
         || wants(hook_point::message_acked, topic)
         || wants(hook_point::message_dropped, topic);
}

void hook_table::notify(hook_request&& request) const {
  assert(!is_decision(request.point));
  const auto call = std::make_shared<hook_call>();
  call->request = std::move(request);
  for (const auto& one : servers)
    if (one.hooks.wants(call->request))
      one.server->submit(call);
}

} // namespace troupe::auth::hooks
