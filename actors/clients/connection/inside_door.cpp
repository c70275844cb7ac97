#include "actors/clients/connection/inside_door.hpp"

#include "actors/clients/connection/connection.hpp"
#include "base/tenant_name.hpp"

#include <sys/socket.h>
#include <unistd.h>

namespace troupe::actors {

namespace {

/// No name that settings can have.
constexpr std::string_view inside = "$inside";

listener_options options_of_inside() {
  listener_options made;
  made.kind = listener_kind::local;
  made.name = inside;
  made.tenant = base::head_office;
  made.authentication = false;
  made.authorization = false;
  // A member for HTTP consumers does not read while its leases hold much data.
  made.send_timeout = std::chrono::days{365};
  made.limits.max_inflight = 65'535;
  made.limits.max_qos_allowed = std::uint8_t{2};
  made.limits.wildcard_subscription = true;
  made.limits.shared_subscription = true;
  made.limits.max_subscriptions = std::size_t{0}; // no limit
  return made;
}

} // namespace

bool is_inside(const listener_state& x) noexcept {
  return x.options().kind == listener_kind::local && x.options().name == inside;
}

std::string_view tenant_served_by(const listener_state& listener,
                                  std::string_view client_id) noexcept {
  constexpr std::string_view prefix = "$http/ns:";
  if (!client_id.starts_with(prefix) || !is_inside(listener))
    return {};
  client_id.remove_prefix(prefix.size());
  const auto end = client_id.find("::");
  return client_id.substr(0, end == std::string_view::npos ? 0 : end);
}

inside_door::inside_door(client_shared& of,
                         std::shared_ptr<net::descriptor_channel> channel)
  : node_(of),
    door_(
      std::make_shared<door>(door{options_of_inside(), std::move(channel)})) {}

int inside_door::enter() {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends)
      != 0)
    return -1;
  if (!door_->channel->give(ends[1])) {
    ::close(ends[0]);
    return -1;
  }
  const auto& all = node_.reactors;
  auto* const on = all[turn_++ % all.size()];
  on->post([on, by = door_] {
    const int fd = by->channel->take();
    if (fd < 0)
      return; // the client sees the end of its socket
    auto made = spawn_pinned<connection>(
      on->shared().system, *on, client_stream{fd}, on->scope(by->options));
    made.self->begin(std::move(made.handle));
  });
  return ends[0];
}

} // namespace troupe::actors
