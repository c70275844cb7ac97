#include "actors/clients/delivery/catch_up_requests.hpp"

#include "actors/clients/client_reactor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

catch_up_requests::catch_up_requests(client_reactor& on)
  : reactor_(on),
    latest_(2 * on.dials().shards) {}

void catch_up_requests::add(std::uint16_t shard, bool catches_up,
                            std::function<void()> then) {
  auto& unsent = reactor_.outboxes().for_shard(shard).barriers;
  auto& latest = latest_[2 * std::size_t{shard} + (catches_up ? 1 : 0)];
  // The shard takes all routes of a batch before its barriers.
  if (const auto joined = latest.lock();
      joined && std::any_of(unsent.begin(), unsent.end(), [&](const auto& x) {
        return x.catches_up == catches_up;
      })) {
    joined->push_back(std::move(then));
    return;
  }
  auto all = std::make_shared<waiters>();
  all->push_back(std::move(then));
  latest = all;
  // The answer takes the path of deliveries, so it follows the earlier ones.
  const auto who =
    reactor_.questions().add([on = &reactor_, all](client_event&) {
      on->post([on, all] { // the shard may be in the middle of applying entries
        for (const auto& run : *all) {
          run();
          on->clients().handle_mail();
        }
      });
      return false;
    });
  unsent.push_back({who, catches_up});
}

} // namespace troupe::actors
