// What follows in a cluster when a session changes its owner: the order of the
// old connection's Will, and the event about a connection on a dead node.

#include "actors/rules/event_reports.hpp"
#include "actors/shards/shard_actor.hpp"
#include "protocol/hash.hpp"
#include "shard/rules.hpp"

#include <caf/all.hpp>

namespace troupe::actors {

// ---- Wills -----------------------------------------------------------------

void shard_actor::note_will(std::uint16_t to, const shard::forward_command& x) {
  const auto* will = std::get_if<shard::publish_command>(&x.what->what);
  if (will != nullptr && here().shared().clustered()
      && shard::holds(shard::rule::wills_come_first))
    barrier_.add_will(will->message->publisher(), {to, x.sequence});
}

void shard_actor::note_wills_in_outbox() {
  state_->for_each_forward(
    [&](std::uint16_t to, const shard::forward_command& x) {
      note_will(to, x);
    });
}

void shard_actor::send_grant(client_ref who, const std::string& client_id,
                             claim_granted_ptr grant) {
  if (barrier_.has_wills() && is_here(who.life))
    if (const auto client = protocol::hash64(client_id);
        barrier_.has_will(client))
      return barrier_.hold(client, who, std::move(grant));
  here().router().to_client(who, std::move(grant));
}

void shard_actor::release_grants() {
  const auto is_committed = [this](shard::cursor will) {
    return state_->has_forwarded({will});
  };
  for (auto& held : barrier_.release(is_committed)) {
    here().router().to_client(held.who, std::move(held.grant));
    if (held.evicted)
      here().router().to_client(held.who, eviction{*held.evicted});
  }
}

// ---- connections on dead nodes ---------------------------------------------

void shard_actor::owner_lost(const std::string& client_id,
                             const shard::session_row& row,
                             shard::time_point now) {
  const auto life = row.owner.life;
  lost_owners_.add(life, row.epoch,
                   {client_id, row.user, now, !state_->is_over(life)});
}

/// All replicas find the same connections. The node that proposed the entry
/// reports them, so each is reported once.
void shard_actor::report_lost_owners(const shard::log_entry& entry) {
  const auto ended = lost_owners_.take_ended(
    [this](shard::node_life life) { return state_->is_over(life); });
  for (const auto& command : entry.commands)
    if (const auto* release = std::get_if<shard::release_command>(&command))
      lost_owners_.released(entry.from, release->epoch);
  if (!applies_own_)
    return;
  for (const auto& [life, owners] : ended) {
    const auto number = shard::node_of(life);
    const auto node = node_name_ ? node_name_(number) : std::to_string(number);
    const auto now_ms = here().shared().options.world.wall_ms();
    for (const auto& [epoch, owner] : owners) {
      const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(
        shard_time() - owner.lost_at);
      lost_client event{.node = node,
                        .client_id = owner.client_id,
                        .reason = owner.taken_over ? "takenover" : "node_down",
                        .disconnected_ms = now_ms - age.count()};
      if (owner.user != nullptr)
        event.user_name = owner.user->name;
      here().shared().news.lost(here(), event);
      if (here().rules_want(rule_event::client_disconnected))
        report_lost(here(), event);
    }
  }
}

} // namespace troupe::actors
