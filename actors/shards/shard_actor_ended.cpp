// What is due now and then where nodes may have ended.

#include "actors/shards/shard_actor.hpp"

#include <caf/all.hpp>

#include <algorithm>

namespace troupe::actors {

namespace {

/// A claim waits so long at least for an owner on another node. With a round
/// through the log the client is served within 300 ms.
constexpr std::chrono::milliseconds owner_silence{150};

} // namespace

void shard_actor::serve_without(
  const std::function<bool(shard::node_life)>& is_silent) {
  if (!leads())
    return;
  const auto now = shard_time();
  state_->for_each_claimed([&](const std::string& client_id,
                               const shard::session_row& row) {
    const auto since = row.claim_due - row.claim->patience;
    if (now - since >= owner_silence && is_silent(row.owner.life))
      gathered_.emplace_back(shard::owner_silent_command{client_id, row.epoch});
  });
  propose();
}

void shard_actor::retry_outbox() {
  const auto now = here().now();
  if (!leads() || !outbox_retry_.is_check_due(now))
    return;
  std::optional<std::uint16_t> target;
  bool stalled = false;
  state_->for_each_forward(
    [&](std::uint16_t to, const shard::forward_command& x) {
      if (std::exchange(target, to) != to) // the oldest one for this shard
        stalled = outbox_retry_.is_stalled({to, x.sequence}, now);
      if (stalled)
        forward(to, shard::forward_command{x});
    });
}

void shard_actor::mark_slow_nodes(const std::vector<std::uint32_t>& numbers) {
  if (ended() || replaced_ || !acts())
    return;
  const auto before = gathered_.size();
  for (const auto& x : state_->proposers()) {
    const bool slow =
      std::find(numbers.begin(), numbers.end(), shard::node_of(x.life))
      != numbers.end();
    if (slow != x.slow)
      gathered_.emplace_back(shard::node_slow_command{x.life, slow});
  }
  if (gathered_.size() != before)
    propose();
}

void shard_actor::tell_lives() {
  for (const auto& x : state_->proposers())
    here().shared().latest_lives.tell(x.life, lives_);
}

void shard_actor::end_lives_first() {
  here().shared().latest_lives.refresh(lives_);
  for (const auto life : lives_.lives) {
    if (state_->is_over(shard::last_life(life)))
      continue;
    std::erase_if(gathered_, [&](const shard::command& x) {
      const auto* end = std::get_if<shard::node_ended_command>(&x);
      return end != nullptr && end->before == life;
    });
    gathered_.emplace(gathered_.begin(), shard::node_ended_command{life, {}});
  }
}

void shard_actor::settle_ended_lives() {
  auto& all = here().shared().ended_lives;
  for (const auto& x : state_->proposers()) {
    auto& its = last_words_[shard::node_of(x.life)];
    if (its.now != x.life)
      its = {x.life, state_->forwarded(), false};
    if (!its.are_heard && state_->has_forwarded(its.up_to)) {
      its.are_heard = true;
      all.settled(shard_, x.life);
    }
  }
  if (!leads())
    return;
  for (const auto life : state_->ended_with_messages())
    if (all.are_settled(here().shared().shard_actors.size(), life))
      gathered_.emplace_back(shard::node_ended_command{life, {}, true});
  propose();
}

} // namespace troupe::actors
