#pragma once
// The nodes of the other broker, as `back` needs them. EMQX reorders messages
// on their way from one node to another, so a queue is published on its own
// node.

#include "admin/move/handover.hpp"

#include <mutex>

namespace troupe::admin::move {

/// Thread-safe. The methods throw `net::drivers::failure`.
class remote_nodes {
public:
  explicit remote_nodes(const handover& batch);

  /// The node to which a client is connected; empty if there is only one.
  std::string node_of(const std::string& client_id,
                      rules::connectors::emqx_api& api) const;
  /// Publishes through a connection to the node, which it keeps for later
  /// calls.
  void publish(const std::string& node, const message_list& messages,
               rules::connectors::emqx_api& api);
  /// Returns when each node knows the subscriptions that the others have now.
  void await_routes() const;

private:
  std::unique_ptr<remote_session>
  take_publisher(const std::string& node, rules::connectors::emqx_api& api);

  const handover& batch_;
  std::vector<std::string> names_; ///< empty if there is only one node
  std::mutex mutex_;               ///< guards the next one
  std::multimap<std::string, std::unique_ptr<remote_session>> idle_;
};

} // namespace troupe::admin::move
