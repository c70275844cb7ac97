#include "actors/shards/early_claim_sender.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"

namespace troupe::actors {

bool early_claim_sender::intercept(shard::command& command) {
  if (claimant_.intercept(command))
    return true;
  auto* claim = std::get_if<shard::claim_command>(&command);
  return claim != nullptr && may_claim_early(*claim)
         && claimant_.begin(*claim, client_.position());
}

bool early_claim_sender::may_claim_early(const shard::claim_command& claim) {
  if (!early_claimant::qualifies(claim)
      || reactor_.shared().layout.is_splitting())
    return false;
  // If this node dies, only a logged claim makes another node report the end of
  // the connection to a rule that has seen its beginning.
  return !reactor_.rules_want(rule_event::client_disconnected)
         && !reactor_.hooks_want(hook_point::client_disconnected)
         && !proposer_.has_claim_or_release(claim.client_id);
}

void early_claim_sender::ask(claim_read&& what) {
  const auto who = what.claim.who;
  if (what.what == claim_read::step::withdraw)
    what.event_topic =
      reactor_.shared().news.disconnected_topic(reactor_, what.claim.client_id);
  client_.read(who, std::move(what));
  has_asked_ = true;
}

void early_claim_sender::propose(shard::command&& what) {
  proposer_.add(std::move(what));
}

void early_claim_sender::tell(client_ref who, client_event&& what) {
  const auto* grant = std::get_if<claim_granted_ptr>(&what);
  if (grant == nullptr)
    count(reactor_.numbers().claims_early_lost);
  else if ((*grant)->epoch == 0)
    count(reactor_.numbers().claims_early);
  reactor_.router().to_client(who, std::move(what));
}

} // namespace troupe::actors
