#include "cluster/members/life_watch.hpp"

#include "actors/clients/login/fresh_claims.hpp"
#include "actors/shards/shard_actor.hpp"
#include "cluster/members/shard_member.hpp"
#include "shard/rules.hpp"

#include <string>
#include <vector>

namespace troupe::cluster::members {

using standing = lease::standing;

namespace {

/// An unanswered request for the lease is repeated after this time.
constexpr std::chrono::milliseconds lease_retry_interval{250};

} // namespace

std::optional<shard::node_life>
first_live_incarnation(const actors::record_board& records,
                       std::uint32_t node) {
  const auto found = records.find(ended_key(node));
  return found ? read_ended(found->value) : std::nullopt;
}

life_watch::life_watch(actors::reactor& on, shard_member& first,
                       std::chrono::milliseconds span)
  : on_(on),
    first_(first),
    lease_(span),
    lives_(span) {
  on_.shared().cut_off.store(true); // until a majority has answered
  tell_deadline();
}

void life_watch::tick() {
  const auto now = on_.now();
  const std::chrono::milliseconds wall{on_.shared().options.world.wall_ms()};
  lease_.compare_clocks(now, wall - on_.exact_now().time_since_epoch(),
                        on_.shared().message_clock.lead());
  if (on_.shared().withdrawn.load()) {
    lease_.revoke();
    unanswered_.reset();
  } else if (lease_.asks(now)
             || (unanswered_ && now - *unanswered_ >= lease_retry_interval)) {
    ask(now);
  }
  tell_deadline();
  take(shard::holds(shard::rule::leases_end) ? lease_.at(now) : standing::good);
  if (refuse_at_ && now >= *refuse_at_)
    refuse_waiting();
  if (!is_given_up())
    end_lives();
  else if (!refuse_at_)
    on_.shared().given_up();
}

void life_watch::ask(lease::time_point now) {
  unanswered_ = now;
  first_.ask_for_lease(now);
}

void life_watch::leader_is_heard() {
  lease_.hear_leader(on_.now());
  tell_deadline();
}

void life_watch::leader_changed() {
  if (unanswered_)
    ask(on_.now());
}

void life_watch::lack_leader(std::optional<lease::time_point> since) {
  if (told_ == standing::lost && lease_.is_past_limit(on_.now()))
    return; // its death may be on its way to the log
  lease_.limit(since);
  tell_deadline();
}

void life_watch::lease_granted(lease::time_point asked) {
  if (on_.shared().withdrawn.load() || asked > on_.now())
    return;
  unanswered_.reset();
  lease_.answered(asked);
  on_.shared().news.note_lease(asked);
  tell_deadline();
  // The answers to several requests may come at once, the oldest first.
  if (lease_.at(on_.now()) == standing::good)
    take(standing::good);
}

void life_watch::process_ended(shard::node_id node) {
  for (const auto& known : first_.actor().state().proposers())
    if (known.number != 0
        && shard::node_of(known.life) == static_cast<std::uint32_t>(node))
      lives_.ended(shard::next_life(known.life));
}

void life_watch::tell_deadline() {
  if (shard::holds(shard::rule::leases_end))
    on_.shared().claims_until.store(lease_.good_until());
}

void life_watch::take(standing now) {
  const auto before = std::exchange(told_, now);
  if (now == before)
    return;
  auto& node = on_.shared();
  node.cut_off.store(now != standing::good);
  if (now == standing::good) {
    refuse_at_.reset();
    on_.log({.level = actors::log_level::info,
             .cause = "cluster.lease",
             .text = "the cluster has a quorum, and clients are served"});
    return;
  }
  on_.log(
    {.level = actors::log_level::warning,
     .cause = "cluster.lease",
     .text = node.disk_faulty.load()
               ? "the disk of this node is full or too slow: its "
                 "clients have to use another node"
             : lease_.is_limited()
               ? "this edge node cannot reach the leader of a shard: new "
                 "clients are refused, and all are disconnected after "
                 "cluster.node_timeout"
             : now == standing::doubtful
               ? "the cluster has no quorum, so new clients are refused"
               : "the cluster has had no quorum for cluster.node_timeout, so "
                 "clients are disconnected: other nodes may serve them now"});
  // A client that is refused goes to another node at once, and a fresh claim
  // from here would take its session there. New CONNECTs make none now.
  refuse_at_ = on_.now() + actors::claim_is_fresh;
  if (now != standing::lost)
    return;
  end_clients(false);
  // After a pause no claim is fresh, and the node may be declared dead at any
  // moment, which starts the Will delay of a client that still waits. A lease
  // that was cut short does not tell how long its claims are fresh.
  const auto until = lease_.good_until();
  if (until != lease::time_point::min() && !lease_.is_limited()
      && on_.now() >= actors::repeated_claim_is_fresh(until))
    end_clients(true);
}

/// Who waits for its session has no answer in sight.
void life_watch::refuse_waiting() {
  refuse_at_.reset();
  end_clients(true);
  if (told_ == standing::lost) // those whose claims were granted meanwhile
    end_clients(false);
}

void life_watch::end_clients(bool only_new) {
  on_.shared().end_clients(
    {.reason = protocol::reason_code::use_another_server,
     .cause = lease_.is_limited()
                ? "this node cannot reach the leader of a shard"
                : actors::why_no_lease(on_.shared().disk_faulty.load()),
     .only_new = only_new});
}

bool life_watch::is_given_up() const {
  const auto self = on_.shared().options.life;
  const auto before =
    first_live_incarnation(on_.shared().records, shard::node_of(self));
  return before && shard::is_before(self, *before);
}

void life_watch::end_lives() {
  auto& node = on_.shared();
  const auto& state = first_.actor().state();
  std::vector<shard::node_life> begun;
  for (const auto& x : state.proposers())
    if (x.number != 0
        && shard::node_of(x.life) != shard::node_of(node.options.life))
      begun.push_back(x.life);
  // A leader whose disk hangs or has failed does not learn that it is deposed,
  // and may hear nobody. Only its lease proves that it still leads.
  const bool leads = first_.leads() && told_ == standing::good;
  for (const auto life : lives_.tick(on_.now(), leads, begun))
    declare_dead(life, "its process ended or was silent");
  if (told_ == standing::lost && !refuse_at_ && lease_.is_past_limit(on_.now()))
    declare_dead(node.options.life, "it could not reach the leader of a shard");
}

void life_watch::declare_dead(shard::node_life life, std::string_view why) {
  auto& records = on_.shared().records;
  const auto key = ended_key(shard::node_of(life));
  const auto value = ended_value(shard::next_life(life));
  const auto old = records.find(key);
  if ((old && old->value == value) || writes_)
    return; // the shards are about to be told, or it is the next one's turn
  writes_ = true;
  const auto text =
    "node " + std::to_string(shard::node_of(life))
    + " is declared dead because " + std::string{why}
    + " for cluster.node_timeout; its clients count as disconnected";
  on_.log({.level = actors::log_level::warning,
           .cause = "cluster.ended",
           .text = text});
  records.put(key, value, old ? old->revision : 0,
              [this, alive = std::weak_ptr{alive_}](const auto&) {
                if (!alive.expired())
                  writes_ = false;
              });
}

} // namespace troupe::cluster::members
