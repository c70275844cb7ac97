#include "actors/clients/groups/member_watch.hpp"

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/session.hpp"

namespace troupe::actors {

void member_watch::look_at(watched& member, session& its,
                           std::vector<hung_member>& hung) {
  using in_flight = protocol::client_session::in_flight;
  const in_flight* oldest = nullptr;
  std::size_t unacknowledged = 0;
  its.rules().for_each_in_flight([&](const in_flight& x) {
    if (x.what.group != nullptr && x.now != in_flight::state::waiting
        && unacknowledged++ == 0)
      oldest = &x;
  });
  if (oldest == nullptr || oldest->packet_identifier != member.packet_identifier
      || oldest->what.message.get() != member.message) {
    member = {member.who};
    if (oldest != nullptr)
      member = {member.who, oldest->packet_identifier,
                oldest->what.message.get()};
    return;
  }
  // Looks are counted, so a time in which this node stood still is not.
  ++member.waited;
  const auto& group = *static_cast<const shared_group*>(oldest->what.group);
  const auto subscription =
    "$share/" + group.share_name + '/' + std::string{group.filter->text()};
  if (const auto timeout = reactor_.mqtt().shared_ack_timeout_s;
      timeout != 0 && member.waited.count() >= timeout) {
    reactor_.log({.level = log_level::warning,
                  .cause = "share.ack_timeout",
                  .text = "this member has not acknowledged a message within "
                          "mqtt.shared_ack_timeout, so it is disconnected and "
                          "its group takes its messages back",
                  .client = its.client_id(),
                  .topic = subscription});
    // As after a failure, the group outlives its last member for a while.
    reactor_.clients().send(
      member.who, kick{.cause = "it has exceeded mqtt.shared_ack_timeout",
                       .after_failure = true});
  } else if (member.waited >= hung_after) {
    hung.push_back(
      {its.client_id(), subscription, unacknowledged, member.waited});
  }
}

void member_watch::look() {
  // A QoS 2 exchange may wait for a shard instead of the member.
  if (reactor_.shared().cut_off.load())
    return;
  std::vector<hung_member> found;
  for (auto at = members_.begin(); at != members_.end();) {
    auto* const its = reactor_.clients().session_of(at->second.who);
    // Consumers over HTTP have leases instead.
    if (its == nullptr || is_inside(its->link().scope())) {
      at = members_.erase(at);
      continue;
    }
    look_at(at->second, *its, found);
    ++at;
  }
  const std::lock_guard guard(mutex_);
  hung_ = std::move(found);
}

std::vector<hung_member> member_watch::hung() const {
  const std::lock_guard guard(mutex_);
  return hung_;
}

} // namespace troupe::actors
