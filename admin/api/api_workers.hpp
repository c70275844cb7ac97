#pragma once
// The threads for handlers that block.

#include "admin/api/api_call.hpp"
#include "admin/operations/worker_pool.hpp"

namespace troupe::admin {

/// Has a pool for each kind of route, so that slow requests of one kind never
/// delay another kind. Thread-safe.
class api_workers {
public:
  /// Runs the task in the route's pool, at a lower priority than MQTT.
  base::result<void> submit(const api_call& route, std::function<void()> task);
  /// Runs a task that makes one part of a streamed response.
  base::result<void> submit_download(std::function<void()> task);
  /// Waits for the accepted tasks, and refuses further ones.
  void join();

private:
  worker_pool& pool_for(const api_call& route);

  /// Reads of one object. They cost little, but may wait for other nodes.
  worker_pool lookups_{64, 4'096};
  /// Lists and downloads. Few run at once, because they take memory and CPU.
  worker_pool lists_{4, 1'024};
  /// An export of devices reads them all before it can write its header.
  worker_pool exports_{2, 16};
  worker_pool changes_{16, 1'024};
  /// An upload keeps its thread for as long as its client sends, so none waits.
  worker_pool uploads_{16, 16};
  /// Parts of streamed responses. A connection has at most one task here.
  worker_pool downloads_{4, 4'096};
  /// Tests of connectors, actions and sources, which wait for other servers.
  worker_pool probes_{8, 64};
  /// Logins, which anybody can send, and which hash a password.
  worker_pool logins_{2, 64};
  /// LDAP logins. A directory that hangs must not keep local users out.
  worker_pool directory_logins_{4, 64};
  /// Logins through the OpenID provider, which may hang too.
  worker_pool provider_logins_{16, 64};
};

} // namespace troupe::admin
