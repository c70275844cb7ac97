#include "actors/clients/access/client_certificates.hpp"

#include "actors/clients/access/shared_revocations.hpp"
#include "actors/clients/connection/client_link.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "base/tenant_name.hpp"
#include "devices/renewal.hpp"
#include "devices/timeline_events.hpp"
#include "devices/topics.hpp"
#include "net/crl_store.hpp"
#include "net/tls_stream.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

bool has_revoked_certificate(const client_view& client) {
  const auto& current = client.listener.options().tls;
  const auto* secured = client.stream.tls();
  if (!current || secured == nullptr || !current->crls())
    return false;
  const auto& node = client.on.shared();
  const auto chain = secured->chain();
  return current->crls()->revokes_any(chain)
         || (node.clustered()
             && std::any_of(chain.begin(), chain.end(), [&](const auto& id) {
                  return is_revoked_in_cluster(node.records, id);
                }));
}

void note_refused_handshake(const client_view& client) {
  const auto* secured = client.stream.tls();
  const auto* refused = secured != nullptr ? secured->refused() : nullptr;
  auto& node = client.on.shared();
  if (refused == nullptr || !refused->is_authentic
      || !node.has_devices.load(std::memory_order_relaxed)
      || !devices::is_device_name(refused->common_name))
    return;
  devices::timeline_note note{
    refused->common_name,
    {.kind = devices::timeline_kind::login_refused,
     .at_ms = node.options.world.wall_ms(),
     .reason = std::string{refused->reason},
     .address = client.peer.address(),
     .details = devices::certificate_details(refused->facts)}};
  note.event.details["explanation"] = refused->text;
  // The CA of a tenant's listener does not speak for the devices of others.
  if (const auto& tenant = client.listener.options().tenant;
      tenant != base::head_office)
    note.tenant = tenant;
  node.devices->refusals.add(std::move(note));
}

std::optional<net::certificate_facts>
reportable_certificate(const client_view& client) {
  const auto* shown = client.stream.certificate();
  const auto* secured = client.stream.tls();
  // A certificate that a load balancer has forwarded has no fingerprint.
  if (shown == nullptr || shown->fingerprint.empty() || secured == nullptr)
    return std::nullopt;
  return secured->facts();
}

bool is_renewal_topic(const client_view& client, std::string_view topic) {
  return topic.starts_with(devices::renewal_topic)
         && client.on.shared().options.device_limits.renews_certificates;
}

void request_certificate(const client_link& client,
                         protocol::bytes_view payload) {
  const auto who = client.identity();
  renewal_request request{.device = std::string{who.client_id},
                          .tenant = std::string{client.tenant_name()},
                          .login_version = client.account().device_login,
                          .address = client.remote().address()};
  if (who.tls != nullptr)
    request.certificate = *who.tls;
  if (!request.certificate.fingerprint.empty())
    request.listener = client.scope().options().tls;
  // One byte beyond the limit is enough for the rejection.
  request.payload.assign(
    reinterpret_cast<const char*>(payload.data()),
    std::min(payload.size(), devices::renewal_bytes_max + 1));
  request.answer = [on = &client.here(),
                    self = client.self()](devices::reply answer) {
    on->post(
      [on, self, reply = std::make_shared<devices::reply>(std::move(answer))] {
        on->router().to_client(self, client_event{reply});
      });
  };
  auto& hub = *client.here().shared().devices;
  if (const auto taken = hub.renewals.submit(request); !taken) {
    hub.count(devices::counter::certificate_requests_rejected);
    log_client(client.here(), who, log_level::info, "certificate.rejected",
               taken.error().message);
    request.answer(devices::renewal_rejected(taken.error()));
  }
}

} // namespace troupe::actors
