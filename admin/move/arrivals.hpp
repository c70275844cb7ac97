#pragma once
// The listener and the tenant that a client of the other broker gets here.

#include "actors/options/listener_options.hpp"
#include "admin/operations/operation.hpp"
#include "auth/identity.hpp"

#include <string>
#include <vector>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {
class shared_access;
} // namespace troupe::server

namespace troupe::admin::move {

/// The names, address, zone and mountpoint in the other broker's row.
auth::client_facts facts_of(const boost::json::object& row);

/// A tenant's clients get its name in front of their topics. So their topics
/// stay the same only if that name was their mountpoint at the other broker.
class arrivals {
public:
  /// Copies this node's listeners.
  explicit arrivals(const operation_context& context);

  /// Whether a built-in user name or client ID has this name.
  bool has_account(std::string_view name) const;
  /// The tenant of the client's built-in account, or empty.
  std::string tenant_of_account(const auth::client_facts& who) const;
  /// The tenant that the client's mountpoint has become here, or empty.
  std::string tenant_of_mountpoint(const auth::client_facts& who) const;
  /// Says why the client's topics would change in the tenant, or is empty.
  std::string objection(const auth::client_facts& who,
                        const std::string& tenant) const;
  /// The listener that suits the client best, or null if the node has none.
  const actors::listener_state* listener_of(const auth::client_facts& who,
                                            const std::string& tenant) const;

private:
  /// A listener that has all of the client's mountpoint as its own, or null.
  const actors::listener_state* mounting(const auth::client_facts& who) const;

  actors::shared_state& node_;
  const server::shared_access* accounts_ = nullptr;
  std::vector<actors::listener_state> listeners_;
};

} // namespace troupe::admin::move
