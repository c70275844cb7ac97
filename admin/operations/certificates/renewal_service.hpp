#pragma once
// Queues the signing requests of this node's devices, within the rate limits.

#include "admin/operations/certificates/certificate_renewal.hpp"
#include "admin/operations/certificates/renewal_alarm.hpp"
#include "admin/operations/certificates/renewal_allowance.hpp"
#include "admin/operations/worker_pool.hpp"

#include <memory>
#include <mutex>
#include <stop_token>

namespace troupe::admin {

/// Takes the requests from `device_hub::renewals`, and answers each of them on
/// a thread of its own pool. Thread-safe.
class renewal_service {
public:
  /// `node` has started. It and `audit` outlive this object.
  renewal_service(actors::shared_state& node, audit_log& audit,
                  const config::device_renewal& settings,
                  std::shared_ptr<const renewal_ca> ca);
  ~renewal_service() { join(); }
  renewal_service(const renewal_service&) = delete;
  renewal_service& operator=(const renewal_service&) = delete;

  void set_ca(std::shared_ptr<const renewal_ca> ca);
  /// Rejects the requests that wait, and all later ones.
  void join();

private:
  using time_point = std::chrono::steady_clock::time_point;

  /// Runs on a reactor.
  base::result<void> submit(const actors::renewal_request& request);
  void serve(const actors::renewal_request& request, time_point arrival);
  /// Waits until the node's rate allows another request to the CA.
  base::result<std::shared_ptr<const renewal_ca>>
  await_turn(time_point arrival);

  actors::shared_state& node_;
  audit_log& audit_;
  renewal_alarm alarm_;
  renewal_allowance by_device_;
  std::stop_source stop_;
  std::mutex mutex_; ///< guards the next two members
  base::token_bucket of_node_;
  std::shared_ptr<const renewal_ca> ca_;
  worker_pool workers_{8, 1'024};
};

} // namespace troupe::admin
