#include "admin/operations/certificates/renewal_service.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/errors.hpp"
#include "base/background_task.hpp"
#include "config/sections.hpp"
#include "devices/renewal.hpp"
#include "net/signing_request.hpp"

#include <cassert>
#include <utility>

namespace troupe::admin {

namespace {

base::token_rate renewal_rate_of(const std::optional<config::rate>& setting) {
  return setting ? base::token_rate{setting->count, setting->per}
                 : base::token_rate{};
}

base::error too_many_renewals() {
  return {base::error_kind::exhausted,
          "too many signing requests are waiting for the CA; try again later"};
}

} // namespace

renewal_service::renewal_service(actors::shared_state& node, audit_log& audit,
                                 const config::device_renewal& settings,
                                 std::shared_ptr<const renewal_ca> ca)
  : node_(node),
    audit_(audit),
    alarm_(node.alarms),
    by_device_(renewal_rate_of(settings.device_rate)),
    of_node_(renewal_rate_of(settings.node_rate),
             std::chrono::steady_clock::now()) {
  set_ca(std::move(ca));
  workers_.start_threads();
  node_.devices->renewals.set_handler(
    [this](const actors::renewal_request& request) { return submit(request); });
}

void renewal_service::set_ca(std::shared_ptr<const renewal_ca> ca) {
  assert(ca != nullptr);
  alarm_.note_recovery();
  const std::lock_guard lock(mutex_);
  ca_ = std::move(ca);
}

void renewal_service::join() {
  if (stop_.request_stop())
    node_.devices->renewals.set_handler({});
  workers_.join();
  alarm_.stop();
}

base::result<void>
renewal_service::submit(const actors::renewal_request& request) {
  // Other clients must use up neither the queue nor a device's rate.
  if (request.login_version == 0)
    return base::error{base::error_kind::forbidden,
                       "only a registered device can renew its certificate"};
  const auto now = std::chrono::steady_clock::now();
  if (!by_device_.admit(request.device, now))
    return base::error{base::error_kind::exhausted,
                       "the device has exceeded devices.renewal.device_rate; "
                       "try again later"};
  if (!workers_.submit([this, request, now] { serve(request, now); })) {
    by_device_.excuse(request.device);
    return too_many_renewals();
  }
  return {};
}

void renewal_service::serve(const actors::renewal_request& request,
                            time_point arrival) {
  const certificate_renewal renewal{node_, audit_, alarm_, request};
  try {
    const auto ca = await_turn(arrival);
    if (!ca) {
      by_device_.excuse(request.device);
      return renewal.reject(ca.error());
    }
    const auto issued = renewal.obtain(**ca, stop_.get_token());
    if (issued)
      return renewal.deliver(*issued);
    if (devices::renewal_status(issued.error()) == 503)
      by_device_.excuse(request.device);
    renewal.reject(issued.error());
  } catch (const std::exception& failure) {
    renewal.reject(ops::unavailable(failure.what()));
  }
}

base::result<std::shared_ptr<const renewal_ca>>
renewal_service::await_turn(time_point arrival) {
  std::unique_lock lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  const auto due = of_node_.ready_at(1, now);
  if (due > arrival + ca_->timeout())
    return too_many_renewals();
  of_node_.charge(1, now);
  lock.unlock();
  if (!base::sleep_for(due - now, stop_.get_token()))
    return ops::unavailable("the broker is stopping");
  lock.lock();
  return ca_;
}

} // namespace troupe::admin
