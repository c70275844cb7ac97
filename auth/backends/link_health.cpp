#include "auth/backends/link_health.hpp"

namespace troupe::auth::backends {

namespace {

bool has_failed(const net::drivers::outcome& tried) noexcept {
  return tried.what != net::drivers::outcome::kind::done;
}

link_status status_after(const net::drivers::outcome& tried) {
  return {is_outage(tried) ? link_status::state::disconnected
                           : link_status::state::connected,
          tried.reason};
}

} // namespace

bool is_outage(const net::drivers::outcome& tried) noexcept {
  return has_failed(tried)
         && tried.what != net::drivers::outcome::kind::rejected;
}

void link_health::request_ended(const net::drivers::outcome& tried,
                                clock::time_point now) {
  status_ = status_after(tried);
  if (has_failed(tried)) {
    failed_at_ = now;
  } else {
    failed_at_.reset();
    check_failed_ = false;
  }
}

void link_health::check_ended(const net::drivers::outcome& tried,
                              clock::time_point now) {
  if (failed_at_ && !has_failed(tried)
      && (check_failed_ || now - *failed_at_ >= failure_hold_))
    failed_at_.reset();
  check_failed_ = has_failed(tried);
  if (!failed_at_ || is_outage(tried))
    status_ = status_after(tried);
}

} // namespace troupe::auth::backends
