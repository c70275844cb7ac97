#pragma once
// Serves /api/v4 by sending translated requests to /api/v5.

#include "admin/api/api_path.hpp"
#include "admin/http/http_message.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <variant>

namespace troupe::admin {
class api_server;
class api_workers;
} // namespace troupe::admin

namespace troupe::server {
struct link_options;
} // namespace troupe::server

namespace troupe::admin::v4 {

class forwarder;
struct route;

/// Has no access to the broker. Each translated request carries the caller's
/// credentials through `api_server`, which applies roles, scopes, tenants,
/// limits and the audit log. It belongs to the HTTP thread.
class adapter : public http_handler {
public:
  /// `api` and `workers` outlive this.
  adapter(api_server& api, api_workers& workers, std::uint64_t body_max);
  ~adapter() override;

  /// Applies `[move]`; null: there is no link. For any thread.
  void set_link(std::shared_ptr<const server::link_options> link);
  /// Ends the requests to the other broker. Not for the HTTP thread.
  void join();
  /// Applies `http.api_v4`. For any thread.
  void set_enabled(bool enabled) { enabled_ = enabled; }

  std::variant<std::uint64_t, http_answer>
  admit(const http_request& head) override;
  void answer(const http_request& request, const http_reply& to) override;

private:
  class exchange;

  struct permitted {
    const route* to;
    const api_call* v5_call;
    api_caller who;
  };
  /// Finds the route, and refuses callers who may not use it in /api/v5.
  /// @param counts  towards the limit of a key.
  std::variant<permitted, api_result> check(const http_request& head,
                                            bool counts);

  api_server& api_;
  api_workers& workers_;
  std::uint64_t body_max_;
  api_router v5_routes_;
  std::atomic<bool> enabled_{false};
  std::set<std::shared_ptr<exchange>> open_; ///< not yet answered
  std::shared_ptr<const server::link_options> link_;
  std::unique_ptr<forwarder> forwarder_;
};

} // namespace troupe::admin::v4
