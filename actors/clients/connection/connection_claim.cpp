#include "actors/clients/connection/connection_claim.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "devices/topics.hpp"
#include "protocol/hash.hpp"

namespace troupe::actors {

void check_still_unregistered(const client_view& client) {
  auto& node = client.on.shared();
  if (!node.has_devices.load(std::memory_order_relaxed)
      || client.account.device_login != 0
      || !client.listener.options().authentication
      || !devices::is_device_name(client.client_id))
    return;
  static constexpr kick registry_silent{
    .reason = protocol::reason_code::server_busy,
    .cause = "the device registry did not answer; try again later",
    .after_failure = true};
  find_device(node, client.client_id,
              [on = &client.on, self = client.self,
               tenant = client.account.tenant](const device_lookup& found) {
                if (found && (!*found || (*found)->settings.tenant != tenant))
                  return;
                on->post(
                  [on, self, by = found ? device_revoked : registry_silent] {
                    on->clients().send(self, by);
                  });
              });
}

void note_claim(const client_view& client, bool is_confirmed) {
  client.on.outboxes()
    .for_shard(client.on.shard_of(client.client_id))
    .claim_notes.push_back(
      {protocol::hash64(client.client_id), client.self, is_confirmed});
}

} // namespace troupe::actors
