#include "actors/shards/gap_repair.hpp"

#include "actors/feed/waiters.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/shards/shard_feed.hpp"
#include "protocol/hash.hpp"
#include "shard/rules.hpp"

#include <string>
#include <utility>

namespace troupe::actors {

bool gap_repair::can_repair(const feed_reset& gap,
                            std::uint16_t known_fences) const {
  const std::size_t missed =
    static_cast<std::uint16_t>(gap.fences - known_fences);
  return !gap.is_over && missed <= gap.fenced.size();
}

void gap_repair::repair(const feed_reset& gap, const shard::log_entry* missed) {
  client_.renew_reads();
  owners_.begin(missed);
  if (missed != nullptr) {
    for (auto& answer : implied_answers(*missed))
      if (!std::holds_alternative<kick>(answer.what)
          || !operator_questions::is_one(answer.who))
        items_.emplace_back(std::move(answer));
    auto forwarded = gap.forwarded;
    for (const auto& command : missed->commands)
      if (const auto* sent = std::get_if<shard::outbound_command>(&command))
        for (const auto& place : sent->taken)
          takes_.add(place,
                     shard::sequence_of(forwarded, place.position.shard));
  }
  ask();
  visit(gap_kind::entries);
}

void gap_repair::visit(gap_kind kind) {
  if (!shard::holds(shard::rule::gaps_end_clients))
    return;
  auto& home = access_.here();
  const auto number = access_.number();
  count(home.numbers().feed_gaps);
  const auto text =
    std::string{"this node has missed "}
    + (kind == gap_kind::copies ? "unlogged messages" : "entries")
    + " of shard " + std::to_string(number)
    + " that its leader no longer has in memory, so it disconnects "
    + (kind == gap_kind::unknown
         ? "its clients"
         : "the clients that may have missed a message or an answer");
  home.log(
    {.level = log_level::warning, .cause = "cluster.feed_gap", .text = text});
  is_visiting_ = true;
  const auto resume = [this, &home, number](std::vector<visited_client> found) {
    auto* const actor = home.shared().shard_actors[number];
    if (actor == nullptr || actor->ended())
      return;
    for (auto& client : found)
      if (client.has_grant || connacks_.holds_grant(client.who))
        owners_.verify(client.who, std::move(client.client_id));
    ask();
    is_visiting_ = false;
    actor->feed().run();
  };
  visit_after_gap(home, number, kind, resume);
}

void gap_repair::ask() {
  while (auto read = owners_.next_read(access_.here().dials().shards))
    client_.read({}, std::move(*read));
}

void gap_repair::answered(const claim_read& asked, client_event&& answer) {
  const auto who = asked.claim.who;
  const auto& client_id = asked.claim.client_id;
  const bool verifies = asked.what == claim_read::step::verify;
  auto held = owners_.finish(asked);
  if (std::holds_alternative<subscription_committed>(answer)) {
    for (auto& one : held)
      items_.emplace_back(client_answer{who, std::move(one)});
    if (verifies)
      check_device(who, client_id);
  } else if (verifies || owners_.is_open(who)) { // else the feed has answered
    if (const auto* grant = std::get_if<claim_granted_ptr>(&answer)) {
      items_.emplace_back(
        session_grant{who, protocol::hash64(client_id), *grant});
      owners_.verify(who, client_id); // another claim may wait already
    } else {
      // Its grant may have been in the gap, and no release will follow that.
      if (!verifies)
        access_.here().outboxes().to_shard(access_.number(),
                                           shard::settled_command{who});
      items_.emplace_back(client_answer{who, std::move(answer)});
    }
  }
  ask();
}

void gap_repair::check_device(client_ref who, const std::string& client_id) {
  auto& home = access_.here();
  const auto postpone = [this, &home, number = access_.number(), who,
                         client_id] {
    auto* const actor = home.shared().shard_actors[number];
    if (actor != nullptr && !actor->ended())
      unchecked_.push_back({who, client_id});
  };
  check_device_after_gap(home, who, client_id, postpone);
}

void gap_repair::tick() {
  // A feed often resumes before the lease does, and queries fail until then.
  if (access_.here().shared().cut_off.load())
    return;
  constexpr std::size_t checks_max = 1'024;
  for (std::size_t i = 0; i < checks_max && !unchecked_.empty(); ++i) {
    const auto client = std::move(unchecked_.back());
    unchecked_.pop_back();
    check_device(client.who, client.client_id);
  }
}

feed_item gap_repair::next_item() {
  auto item = std::move(items_.front());
  items_.pop_front();
  return item;
}

} // namespace troupe::actors
