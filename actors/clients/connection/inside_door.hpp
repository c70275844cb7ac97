#pragma once
// Clients inside of this process.

#include "actors/options/listener_options.hpp"
#include "net/descriptor_channel.hpp"

#include <atomic>
#include <cstddef>
#include <memory>
#include <string_view>

namespace troupe::actors {

struct client_shared;

/// Lets parts of the program be MQTT clients of their own node: each has one
/// end of a stream socket, and the node serves the other one. They need no
/// log-in and may do everything. They have a listener's name, `unix:$inside`,
/// and no listener.
///
/// `enter` is for any thread, until the node stops.
class inside_door {
public:
  /// @param channel  made before the node started.
  inside_door(client_shared& of,
              std::shared_ptr<net::descriptor_channel> channel);

  /// @returns the client's end, non-blocking; -1 if there are no descriptors
  ///          left.
  int enter();

private:
  struct door {
    listener_options options;
    std::shared_ptr<net::descriptor_channel> channel;
  };
  client_shared& node_;
  std::shared_ptr<door> door_;       ///< reactors have it as long as they need
  std::atomic<std::size_t> turn_{0}; ///< of the reactors
};

/// Whether its client came through an `inside_door`.
bool is_inside(const listener_state& x) noexcept;
/// The tenant whose API caller such a client serves; otherwise empty. Its
/// Client Identifier then begins with `$http/` and the `tenant_group_prefix`.
/// It has no mountpoint, but gets only the messages of that tenant's devices.
std::string_view tenant_served_by(const listener_state& listener,
                                  std::string_view client_id) noexcept;

} // namespace troupe::actors
