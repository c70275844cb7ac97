#include "actors/clients/login/gap_visit.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/feed/feed_items.hpp"
#include "devices/rotation.hpp"
#include "devices/topics.hpp"

#include <memory>
#include <utility>

namespace troupe::actors {

namespace {

std::vector<visited_client> visit_clients(client_reactor& on,
                                          std::uint16_t shard, gap_kind kind) {
  std::vector<visited_client> found;
  const bool has_entries = kind == gap_kind::entries;
  on.clients().for_each_connection([&](connection& client) {
    client.guarded([&] {
      auto* const its = client.its_session();
      // During a split, a gap of shard 0 may hide anything of any shard.
      if (kind == gap_kind::unknown || on.is_switching()
          || (its != nullptr && !its->bridge_gap(shard, has_entries)))
        on.clients().send(client.self(), lost_in_gap);
      else if (const auto id = client.identity().client_id;
               has_entries && on.shard_of(id) == shard)
        found.push_back(
          {client.self(), std::string{id},
           its != nullptr ? its->epoch() != 0 : client.is_resuming()});
    });
  });
  return found;
}

bool is_login_revoked(const connection& client,
                      const std::optional<devices::device>& device) {
  const auto& account = client.account();
  if (account.device_login != 0)
    return !device || !devices::is_valid_login(*device, account.device_login);
  return device && device->settings.tenant == account.tenant
         && client.scope().options().authentication;
}

} // namespace

void run_after_deliveries(client_reactor& home, client_reactor& on,
                          const std::function<void()>& task) {
  on.post([&home, &on, task] {
    const auto marker = on.questions().add([&on, task](client_event&) {
      on.post(task);
      return false;
    });
    home.post([&home, marker] {
      home.router().to_client(marker, subscription_committed{});
    });
  });
}

void visit_after_gap(client_reactor& home, std::uint16_t shard, gap_kind kind,
                     std::function<void(std::vector<visited_client>)> done) {
  struct progress {
    std::size_t reactors_left;
    std::function<void(std::vector<visited_client>)> finish;
    std::vector<visited_client> clients{};
  };
  const auto& reactors = home.shared().reactors;
  const auto visit =
    std::make_shared<progress>(progress{reactors.size(), std::move(done)});
  for (const auto& each : reactors)
    run_after_deliveries(home, *each, [&home, on = &*each, shard, kind, visit] {
      home.post([visit, found = visit_clients(*on, shard, kind)] {
        visit->clients.insert(visit->clients.end(), found.begin(), found.end());
        if (--visit->reactors_left == 0)
          visit->finish(std::move(visit->clients));
      });
    });
}

void check_device_after_gap(client_reactor& home, client_ref who,
                            const std::string& client_id,
                            const std::function<void()>& postpone) {
  auto& node = home.shared();
  if (!node.has_devices.load() || !devices::is_device_name(client_id))
    return;
  auto* const on = &*node.reactors[who.reactor];
  const auto check = [&home, on, who, postpone](const device_lookup& found) {
    on->post([&home, on, who, postpone, found] {
      // The start of a session checks the registry by itself.
      auto* const client = on->clients().connection_of(who);
      if (client == nullptr || client->its_session() == nullptr)
        return;
      if (!found && found.error().kind == base::error_kind::unavailable)
        home.post(postpone);
      else if (!found || is_login_revoked(*client, *found))
        on->clients().send(who, found ? device_revoked : lost_in_gap);
    });
  };
  find_device(node, client_id, check);
}

} // namespace troupe::actors
