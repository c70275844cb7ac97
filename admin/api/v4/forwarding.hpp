#pragma once
// Sends requests on to the broker of `[move]`, which has the other devices.

#include "admin/api/v4/routes.hpp"
#include "admin/operations/worker_pool.hpp"

#include <stop_token>

namespace troupe::server {
struct link_options;
} // namespace troupe::server

namespace troupe::admin::v4 {

/// A request of the head office, as it came.
struct forwardable {
  std::shared_ptr<const server::link_options> link;
  const route* to;
  std::string target; ///< below `base_path`, with the query
  std::string body;
  boost::json::array items;   ///< of a batch
  boost::json::object path;   ///< as in `v4_request`
  boost::json::object fields; ///< likewise

  /// Whether requests to this route are ever forwarded.
  static bool covers(const route& to);
  /// Decides by the answer of this broker, and leaves the items of a batch that
  /// concern the other one in `body`.
  /// @param v5_status  of the last request to /api/v5
  bool is_due(const api_result& here, unsigned v5_status);
};

/// Has threads of its own, so that a silent broker delays no other request.
class forwarder {
public:
  /// Asks the other broker, and calls `done` on a worker with both brokers'
  /// answers in one. Without a free worker, it calls `done` at once.
  void send(forwardable request, const api_result& here,
            const std::function<void(api_result&&)>& done);
  /// Gives up the open requests, and waits for the threads.
  void join();

private:
  std::stop_source stop_;
  worker_pool workers_{16, 1'024};
};

} // namespace troupe::admin::v4
