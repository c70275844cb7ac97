// The limits of a client's tenant.

#include "actors/clients/connection.hpp"

namespace troupe::actors {

void connection::reserve_tenant_session(shard::claim_command& claim) const {
  const auto& member = login_->account().membership;
  if (!member)
    return;
  const auto room = member->reserve_session();
  claim.tenant_has_limit = room != tenant_member::room::unlimited;
  claim.tenant_is_full = room == tenant_member::room::none;
}

bool connection::waits_for_tenant(const protocol::frame& in) {
  const auto& member = account().membership;
  if (!member || in.type() != protocol::packet_type::publish)
    return false;
  const auto due = member->publish_due(in.size, here().now());
  // A takeover reads what has arrived, and the other publishers pay for it.
  if (due <= here().now() || giving_way_)
    return false;
  member->tenant().count(here().index(), tenant_counter::rate_limited);
  its_pace().wait_until(due);
  arm_timer();
  return true;
}

void connection::count_for_tenant(const protocol::publish_packet& in) const {
  const auto& member = account().membership;
  if (!member)
    return;
  member->published();
  auto& tenant = member->tenant();
  tenant.count(here().index(), tenant_counter::messages_received);
  tenant.count(here().index(), tenant_counter::bytes_received,
               in.payload.size());
}

bool connection::check_tenant() {
  const auto& member = account().membership;
  if (!member)
    return true;
  if (!member->tenant().is_active()) {
    count(here().numbers().ended_account);
    close(protocol::reason_code::administrative_action,
          "the client's tenant was deleted", true);
    return false;
  }
  if (paced() && member->waits_for_old_rate()) {
    pace_->put_off(here().now());
    arm_timer();
  }
  return true;
}

} // namespace troupe::actors
