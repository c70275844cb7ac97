#include "admin/operations/certificates/certificate_renewal.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shared_state.hpp"
#include "admin/operations/audit/audit_log.hpp"
#include "admin/operations/certificates/renewal_alarm.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/devices/device_view.hpp"
#include "admin/operations/errors.hpp"
#include "base/wall_time.hpp"
#include "devices/credentials.hpp"
#include "devices/renewal.hpp"
#include "devices/rotation.hpp"
#include "devices/timeline_events.hpp"
#include "net/signing_request.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace troupe::admin {

namespace {

/// It has the form of the device's routes, so that one search finds both.
std::string renewal_audit_path(const std::string& device) {
  return "/devices/" + device + "/certificate";
}

} // namespace

void certificate_renewal::deliver(const net::issued_certificate& issued) const {
  // The certificate exists from now on, even if the device never gets it.
  record_issue(issued.facts);
  if (const auto admitted = admit(issued.facts); !admitted)
    return reject(admitted.error());
  request_.answer(
    devices::renewal_accepted(issued.facts.fingerprint, issued.pem));
}

base::result<devices::device>
certificate_renewal::find_entitled_device() const {
  auto device = ops::require_device(node_, request_.device, request_.tenant);
  if (!device)
    return device;
  if (const auto entitled = devices::check_renewal_right(
        *device, request_.login_version, request_.certificate);
      !entitled)
    return entitled.error();
  return device;
}

base::result<net::issued_certificate>
certificate_renewal::obtain(const renewal_ca& ca,
                            const std::stop_token& stop) const {
  const auto device = find_entitled_device();
  if (!device)
    return device.error();
  const auto text = devices::read_renewal_payload(request_.payload);
  if (!text)
    return text.error();
  const auto csr = net::signing_request::read(*text, request_.certificate);
  if (!csr)
    return csr.error();
  const auto pem = ca.sign({*csr, *device, request_.certificate}, stop);
  if (!pem) {
    if (!stop.stop_requested())
      warn(pem.error());
    return base::error{
      pem.error().kind,
      pem.error().kind == base::error_kind::unavailable
        ? "the CA is not available; try again later"
        : "the CA has refused the request; the broker's log says why"};
  }
  auto issued =
    csr->check_answer(*pem, request_.listener.get(), base::wall_ms());
  if (issued) {
    alarm_.note_recovery();
    if (issued->drops_unit) // The CA may mean that.
      node_.log({.level = actors::log_level::warning,
                 .cause = "certificate.subject_dropped",
                 .text = "the CA's certificate lacks the O or OU of the "
                         "device's current one, on which its user name and ACL "
                         "rules may depend",
                 .client = request_.device});
    return issued;
  }
  warn(issued.error());
  return base::error{base::error_kind::internal, issued.error().message};
}

base::result<void>
certificate_renewal::admit(const net::certificate_facts& issued) const {
  constexpr int attempts = 8;
  auto added =
    devices::certificate_credential(issued.fingerprint, base::wall_ms());
  if (!added)
    return added.error();
  added->id.insert(0, devices::renewed_id_prefix);
  const auto is_added = [&issued](const devices::credential& one) {
    return one.value == issued.fingerprint;
  };
  const actors::device_store store{node_};
  for (int i = 0; i < attempts; ++i) {
    // The device may have been disabled while the CA was signing.
    auto device = find_entitled_device();
    if (!device)
      return device.error();
    auto& known = device->settings.credentials;
    if (!devices::pins_certificate(device->settings)
        || std::any_of(known.begin(), known.end(), is_added))
      return {};
    devices::rotate_credential(known, *added);
    devices::put_devices put;
    put.items.push_back(
      {device->name, device->id, device->version, device->settings});
    const auto written = store.apply(store.shard_of(device->name),
                                     devices::change{std::move(put)});
    if (!written)
      return written.error();
    if (written->outcomes.at(0) == devices::outcome::done)
      return {};
  }
  return ops::unavailable("other requests keep changing the device; try again");
}

// ---- records ---------------------------------------------------------------

void certificate_renewal::record_issue(
  const net::certificate_facts& issued) const {
  node_.devices->count(devices::counter::certificates_issued);
  add_event("issued", devices::certificate_details(issued));
  boost::json::object entry;
  entry["at"] = actors::utc_of(base::wall_ms());
  entry["who"] = "device " + request_.device;
  entry["from"] = request_.address;
  entry["method"] = "MQTT";
  entry["path"] = renewal_audit_path(request_.device);
  entry["before"].emplace_object()["fingerprint"] =
    request_.certificate.fingerprint;
  entry["after"] = certificate_view(issued);
  entry["status"] = 200;
  entry["device"] = request_.device;
  if (!request_.tenant.empty())
    entry["namespace"] = request_.tenant;
  audit_.add(std::move(entry), request_.tenant.empty()
                                 ? audit_kind::change
                                 : audit_kind::tenant_change);
  audit_.await_replication();
}

void certificate_renewal::reject(const base::error& failure) const {
  node_.devices->count(devices::counter::certificate_requests_rejected);
  add_event("rejected", {{"explanation", failure.message}});
  const auto status = devices::renewal_status(failure);
  const bool is_devices_fault = status == 400 || status == 403;
  audit_.note(
    {.kind = is_devices_fault ? audit_kind::forbidden : audit_kind::failed,
     .who = "device " + request_.device,
     .from = request_.address,
     .method = "MQTT",
     .path = renewal_audit_path(request_.device),
     .status = status,
     .detail = failure.message,
     .tenant = request_.tenant});
  request_.answer(devices::renewal_rejected(failure));
}

void certificate_renewal::add_event(std::string status,
                                    devices::text_map details) const {
  std::vector<devices::timeline_note> notes;
  notes.push_back({request_.device,
                   {.kind = devices::timeline_kind::certificate,
                    .at_ms = base::wall_ms(),
                    .status = std::move(status),
                    .address = request_.address,
                    .details = std::move(details)},
                   request_.tenant});
  actors::note_on_timelines(node_, std::move(notes));
}

void certificate_renewal::warn(const base::error& failure) const {
  alarm_.note_failure(request_.device, failure.message);
  node_.log({.level = actors::log_level::warning,
             .cause = "certificate.ca_failed",
             .text = failure.message,
             .client = request_.device});
}

} // namespace troupe::admin
