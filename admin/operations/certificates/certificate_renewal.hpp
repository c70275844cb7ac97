#pragma once
// The steps from one signing request to its answer (ADR 58).

#include "actors/devices/renewal_inbox.hpp"
#include "admin/operations/certificates/renewal_ca.hpp"

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::net {
struct issued_certificate;
} // namespace troupe::net

namespace troupe::admin {

class audit_log;
class renewal_alarm;

/// Borrows its arguments, and blocks. No step takes a credential away that the
/// device has used, so a failure at any point leaves its certificate valid.
class certificate_renewal {
public:
  certificate_renewal(actors::shared_state& node, audit_log& audit,
                      renewal_alarm& alarm,
                      const actors::renewal_request& request)
    : node_(node),
      audit_(audit),
      alarm_(alarm),
      request_(request) {}

  /// Checks the request, asks the CA, and checks its answer.
  base::result<net::issued_certificate>
  obtain(const renewal_ca& ca, const std::stop_token& stop) const;

  // Each of these records the outcome, and then answers the device.
  void deliver(const net::issued_certificate& issued) const;
  void reject(const base::error& failure) const;

private:
  base::result<devices::device> find_entitled_device() const;
  /// Returns when a login with the certificate would succeed on every node.
  base::result<void> admit(const net::certificate_facts& issued) const;
  void record_issue(const net::certificate_facts& issued) const;
  void add_event(std::string status, devices::text_map details) const;
  void warn(const base::error& failure) const;

  actors::shared_state& node_;
  audit_log& audit_;
  renewal_alarm& alarm_;
  const actors::renewal_request& request_;
};

} // namespace troupe::admin
