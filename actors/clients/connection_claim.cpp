// A client that is connected while its claim is not committed yet (ADR 28).

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"
#include "actors/devices/device_hub.hpp"
#include "protocol/hash.hpp"
#include "shard/rules.hpp"

namespace troupe::actors {

bool connection::waits_for_claim(const protocol::frame& in) {
  if (in.type() != protocol::packet_type::publish
      || !shard::holds(shard::rule::publishes_wait_for_claims))
    return false;
  if (std::exchange(claim_, claim_state::awaited) == claim_state::early)
    note_claim(false);
  return true;
}

void connection::note_claim(bool is_confirmed) {
  const auto& client_id = session_->client_id();
  here()
    .outboxes()
    .for_shard(here().shard_of(client_id))
    .claim_notes.push_back({protocol::hash64(client_id), self_, is_confirmed});
}

void connection::claim_committed(const shard::claim_granted& grant) {
  const bool has_waited =
    std::exchange(claim_, claim_state::committed) == claim_state::awaited;
  session_->confirm_claim(grant);
  note_claim(true);
  // If this node dies from now on, another one reports the client's end.
  report_start(false);
  if (!has_waited)
    return;
  if (giving_way_)
    give_way();
  else if (!waits())
    take_what_waited();
}

void connection::claim_lost() {
  claim_ = claim_state::lost;
  count(here().numbers().session_takenover);
  close(protocol::reason_code::session_taken_over,
        "taken over by another connection");
}

void connection::report_start(bool session_present) {
  here().shared().news.connected(here(), *this, session_present);
  report_presence(true, {});
  check_still_unregistered();
}

void connection::report_presence(bool online, std::string_view reason) {
  if (account().device_login == 0)
    return;
  auto& node = here().shared();
  node.devices->presence.report(
    here(), {.name = session_->client_id(),
             .online = online,
             .order = node.clustered() ? session_->epoch() : 0,
             .login_version = account().device_login,
             .connection = shard::connection_number(self_),
             .at_ms = node.options.world.wall_ms(),
             .detail = online ? remote().address() : std::string{reason}});
}

void connection::report_end(const ending& why) {
  // The client is connected elsewhere, and must not appear to be offline.
  if (claim_ == claim_state::lost)
    return log(log_level::info, "client.dropped.takenover", why.text);
  auto& news = here().shared().news;
  if (claim_ != claim_state::committed)
    news.connected(here(), *this, false);
  // Without a committed claim, the epoch is 0 and no start has been logged.
  report_presence(false, why.word);
  news.disconnected(here(), *this, why);
}

} // namespace troupe::actors
