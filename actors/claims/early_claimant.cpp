#include "actors/claims/early_claimant.hpp"

#include "actors/feed/feed_items.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

// ---- from the connections --------------------------------------------------

bool early_claimant::intercept(shard::command& command) {
  if (const auto* release = std::get_if<shard::release_command>(&command))
    return release->epoch == 0
           && take_own(release->client_id, release->who, command);
  if (const auto* filter = std::get_if<shard::exclusive_command>(&command))
    return filter->epoch == 0
           && take_own(filter->client_id, filter->who, command);
  const auto* claim = std::get_if<shard::claim_command>(&command);
  if (claim == nullptr || open_.empty())
    return false;
  const auto found = open_.find(protocol::hash64(claim->client_id));
  if (found == open_.end())
    return false;
  found->second.later.push_back(std::move(command));
  hurry(found->second);
  return true;
}

bool early_claimant::take_own(const std::string& client_id, client_ref who,
                              shard::command& command) {
  const auto found = open_.find(protocol::hash64(client_id));
  if (found == open_.end() || found->second.at == stage::asking
      || (who && who != found->second.read.claim.who))
    return true; // Its claim was lost, so the command has no session.
  auto& open = found->second;
  const bool leaves = std::holds_alternative<shard::release_command>(command);
  open.own.push_back(std::move(command));
  if (open.at == stage::committed) {
    propose_own(open);
    if (leaves)
      finish(found);
  } else if (leaves) {
    open.at = stage::left;
    open.read.what = claim_read::step::withdraw;
    ask(open);
  } else {
    hurry(open);
  }
  return true;
}

bool early_claimant::begin(shard::claim_command& claim,
                           shard::log_index position) {
  if (open_.size() >= open_max)
    return false;
  auto& open = open_[protocol::hash64(claim.client_id)];
  open.read = {claim_read::step::grant, std::move(claim), position};
  ask(open);
  return true;
}

void early_claimant::take(const claim_note& note) {
  const auto found = open_.find(note.client);
  if (found == open_.end() || found->second.read.claim.who != note.who)
    return;
  if (note.is_confirmed)
    finish(found);
  else
    hurry(found->second);
}

// ---- from the leader -------------------------------------------------------

void early_claimant::answered(const claim_read& asked,
                              const claim_granted_ptr& grant, bool may_tell) {
  const auto client = protocol::hash64(asked.claim.client_id);
  const auto who = asked.claim.who;
  const auto found = open_.find(client);
  if (found == open_.end() || found->second.read.claim.who != who
      || found->second.at == stage::committed)
    return;
  auto& open = found->second;
  open.is_asking = false;
  if (grant == nullptr) {
    if (open.at == stage::asking)
      actions_.propose(std::move(open.read.claim));
    else if (open.at == stage::granted)
      actions_.tell(who, claim_superseded{});
    finish(found);
  } else if (grant->epoch != 0) { // The log's grant was in a gap of the feed.
    // So were the former owners in it, and perhaps an eviction.
    actions_.tell(who, lost_in_gap);
    if (!committed(client, who, grant))
      actions_.tell(who, grant);
  } else {
    if (std::exchange(open.asks_again, false))
      ask(open);
    if (open.at != stage::asking)
      return;
    if (!may_tell)
      return hurry(open);
    open.at = stage::granted;
    actions_.tell(who, grant);
  }
}

bool early_claimant::committed(std::uint64_t client, client_ref who,
                               const claim_granted_ptr& grant) {
  const auto found = open_.find(client);
  if (found == open_.end() || found->second.read.claim.who != who)
    return false;
  auto& open = found->second;
  const auto before = std::exchange(open.at, stage::committed);
  open.epoch = grant->epoch;
  propose_own(open);
  if (before == stage::granted)
    actions_.tell(who, grant);
  else
    finish(found);
  return before != stage::asking;
}

client_ref early_claimant::claimant_of(const std::string& client_id) const {
  const auto found = open_.find(protocol::hash64(client_id));
  return found != open_.end() && found->second.read.claim.client_id == client_id
           ? found->second.read.claim.who
           : client_ref{};
}

std::size_t early_claimant::uncommitted() const {
  return static_cast<std::size_t>(std::ranges::count_if(
    open_, [](const auto& x) { return x.second.at != stage::committed; }));
}

void early_claimant::repeat_all() {
  for (auto& entry : open_)
    ask(entry.second);
}

void early_claimant::tick(shard::time_point now) {
  if (now < repeat_at_)
    return;
  repeat_at_ = now + repeat_interval;
  for (auto& entry : open_)
    if (!entry.second.is_asking)
      ask(entry.second);
}

// ---- steps -----------------------------------------------------------------

void early_claimant::ask(open_claim& open) {
  if (open.at == stage::committed)
    return;
  // A withdrawal must not overtake the grant that it withdraws.
  if (std::exchange(open.is_asking, true))
    open.asks_again = true;
  else
    actions_.ask(claim_read{open.read});
}

void early_claimant::hurry(open_claim& open) {
  if (open.read.what != claim_read::step::grant)
    return;
  open.read.what = claim_read::step::log_now;
  ask(open);
}

void early_claimant::propose_own(open_claim& open) {
  for (auto& command : std::exchange(open.own, {})) {
    if (auto* release = std::get_if<shard::release_command>(&command))
      release->epoch = open.epoch;
    else
      std::get<shard::exclusive_command>(command).epoch = open.epoch;
    actions_.propose(std::move(command));
  }
}

void early_claimant::finish(table::iterator at) {
  auto later = std::move(at->second.later);
  open_.erase(at);
  for (auto& claim : later)
    actions_.propose(std::move(claim));
}

} // namespace troupe::actors
