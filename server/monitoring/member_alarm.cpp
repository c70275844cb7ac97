#include "server/monitoring/member_alarm.hpp"

#include "actors/clients/groups/member_watch.hpp"
#include "actors/shards/reactor.hpp"

#include <algorithm>

namespace troupe::server {

health_rules::finding hung_member_alarm(const actors::shared_state& node) {
  health_rules::finding alarm;
  alarm.name = "group_member_hung";
  std::vector<actors::hung_member> all;
  for (const auto& reactor : node.reactors)
    all.append_range(reactor->members().hung());
  if (all.empty())
    return alarm;
  const auto& worst =
    *std::ranges::max_element(all, {}, &actors::hung_member::waited);
  alarm.active = true;
  alarm.message =
    "the member " + worst.client_id + " of " + worst.subscription
    + " has not acknowledged its oldest message for over "
    + std::to_string(actors::member_watch::hung_after.count())
    + " seconds. Restart or kick it, so that other members get its messages; "
      "mqtt.shared_ack_timeout does that automatically";
  alarm.details = {{"clientid", worst.client_id},
                   {"subscription", worst.subscription},
                   {"unacknowledged", std::to_string(worst.unacknowledged)},
                   {"hung_members", std::to_string(all.size())}};
  return alarm;
}

} // namespace troupe::server
