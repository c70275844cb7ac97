#include "shard/groups/group_dispatch.hpp"

#include "base/replayed_features.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <cassert>
#include <limits>
#include <utility>

namespace troupe::shard {

namespace {

/// One offer is under way at a time, so it has to hold what the members take
/// during a slow commit.
constexpr std::size_t offer_max = 8'192;
constexpr std::size_t offer_min = 64;
/// While a member hangs, a cluster lists no more finished messages than these.
constexpr std::size_t listed_done_max = 32'768;
/// A single node has to list all of them, and stops the group at this many.
constexpr std::size_t single_done_max = 262'144;

/// The group's budget for all shards. All replicas must use the same.
std::size_t leases_max_of(const shard_options& options) {
  return std::clamp<std::size_t>(160'000 / options.shards,
                                 group_table::most_leased, 40'000);
}

std::size_t offer_bytes_of(const shard_options& options) {
  return std::clamp((std::size_t{8} << 20) / options.shards,
                    backlog_wants::page_bytes, std::size_t{2} << 20);
}

std::uint64_t digest_of(const protocol::topic_keys& keys) {
  std::uint64_t digest = 0;
  for (const auto& pattern : keys.patterns())
    digest = protocol::hash64(pattern, digest);
  return digest;
}

} // namespace

// ---- the queue and its takers ----------------------------------------------

std::uint64_t group_dispatch::last() const {
  return row_.in_cluster() ? group_.nodes->last : context_.applied.sequence;
}

void group_dispatch::load(const group_queue_row& stored) {
  const auto make = [this](const group_queue_row& from) {
    group_.queued = std::make_shared<queued_group>(
      queued_group{{group_.leased, leases_max_of(context_.options), from}});
  };
  const auto keys = digest_of(context_.options.topic_keys);
  if (stored.keys == keys || stored.choice != share_choice::topic)
    return make(stored);
  // Other topic keys give other slots. The group then begins again at `handed`.
  if (!group_.is_gated)
    return;
  // After a split, its members still have leases. See `group_queue::is_former`,
  // or `room` for a split before version 13.
  make(stored);
  auto after = handed();
  std::vector<group_queue_row::lease> former;
  if (group_.gates_keys)
    for (const auto& x : stored.leases) {
      after = std::min(after, x.sequence - 1);
      former.push_back({x.sequence, 0, x.who});
    }
  make({.choice = stored.choice,
        .revision = stored.revision + 1,
        .unlisted_up_to = stored.unlisted_up_to,
        .keys = keys,
        .takers = stored.takers,
        .leases = std::move(former)});
  queue().add_backlog(after, last());
}

bool group_dispatch::applies() {
  if (group_.queued)
    return true;
  if (row_.in_cluster())
    return false;
  load({});
  queue().add_backlog(group_.handed, last());
  return true;
}

void group_dispatch::begin_queue(share_choice choice) {
  group_queue_row first{.choice = choice,
                        .keys = digest_of(context_.options.topic_keys)};
  auto after = group_.handed;
  if (applies()) {
    after = handed();
    // New slots would not know which unlisted messages are finished.
    if (queue().choice() == choice || after < queue().unlisted_up_to())
      return;
    first.revision = queue().revision() + 1;
    first.unlisted_up_to = queue().unlisted_up_to();
  }
  load(first);
  queue().add_backlog(after, last());
  groups_.changed(row_);
}

void group_dispatch::set_takers(
  std::span<const group_nodes_row::members_of> nodes) {
  std::vector<group_queue::taker_row> takers;
  for (const auto& node : nodes)
    if (is_hashed(queue().choice()) && node.connections.size() == node.count)
      for (const auto connection : node.connections)
        takers.push_back({{node.life, connection}, 1});
    else
      takers.push_back({{node.life}, node.count});
  // A filter with a wildcard has a limit in each shard, and they add up.
  const bool is_spread = row_.in_cluster()
                         && protocol::has_wildcard(row_.name.filter)
                         && context_.has(base::features::group_prefetch);
  const std::uint32_t shards = is_spread ? context_.options.shards : 1;
  queue().set_takers(takers, std::max(group_queue::first_limit / shards, 8U));
}

void group_dispatch::follow_members() {
  if (!row_.in_cluster()) {
    group_nodes_row::members_of here{.connections =
                                       context_.effects.members_of(row_.name)};
    here.count = static_cast<std::uint32_t>(here.connections.size());
    if (applies() && here.count != 0)
      begin_queue(context_.effects.share_strategy());
    set_takers({&here, here.count != 0 ? 1U : 0U});
  } else if (context_.has(base::features::group_queues)) {
    begin_queue(group_.nodes->choice);
    set_takers(group_.nodes->members);
  }
}

bool group_dispatch::has_live_member() const {
  return context_.effects.has_live_member(row_.name.share_name,
                                          row_.name.filter);
}

bool group_dispatch::lags_behind_members() {
  // Earlier leases have no slot, so their topics could not drain.
  if (!applies())
    return !is_hashed(group_.nodes->choice) || group_.leased.empty();
  if (row_.in_cluster())
    return queue().choice() != group_.nodes->choice && !queue().has_waiting();
  // A single node does not report each member that comes or goes.
  if (!has_live_member())
    return queue().has_takers();
  return !queue().has_takers()
         || queue().choice() != context_.effects.share_strategy();
}

void group_dispatch::prepare() {
  if (lags_behind_members())
    follow_members();
}

void group_dispatch::on_credit(const group_credit_command& x) {
  const group_taker from{context_.proposer, x.member};
  queue().set_room(from, x.room);
  groups_.changed(row_);
  if (x.recall != 0)
    recall(from, x.recall);
}

void group_dispatch::on_join(node_life at) {
  if (is_hashed(queue().choice())
      || !context_.has(base::features::group_prefetch))
    return;
  for (const auto closed : queue().closed_takers())
    if (closed.life != at)
      recall(closed, lease_terms::unasked);
}

void group_dispatch::recall(group_taker from, std::uint32_t number) {
  if (queue().wants_back(from))
    context_.effects.hand_to_node(from.life, row_.name.share_name,
                                  row_.name.filter, {}, {}, 0,
                                  {.member = from.member, .recall = number});
}

// ---- messages --------------------------------------------------------------

std::uint16_t group_dispatch::slot_of(const protocol::message& x) const {
  switch (queue().choice()) {
  case share_choice::publisher:
    return group_slot_of(x.publisher());
  case share_choice::topic:
    return group_slot_of(context_.options.topic_keys.hash_of(x.topic()));
  default:
    return 0;
  }
}

std::optional<group_taker>
group_dispatch::member_for(const protocol::message& x) const {
  if (!is_hashed(queue().choice()) || !queue().has_takers())
    return std::nullopt;
  return queue().target_of(slot_of(x));
}

std::size_t group_dispatch::room() const {
  // The leases from before the keys of a split have no slot and no member, so
  // any later message could be of their topics.
  const auto has_former_leases = [this] {
    const auto& all = group_.leased;
    return queue().choice() == share_choice::topic && !all.empty()
           && std::none_of(all.begin(), all.end(), [this](const auto& x) {
                return queue().member_with(x.first) != 0;
              });
  };
  if (group_.is_gated
      && (context_.options.shard != 0
            ? group_.open_gates.empty()
            : !group_.gates_keys && has_former_leases()))
    return 0;
  const auto refused =
    std::min(group_table::most_open, group_.refused.waiting().size());
  const auto most =
    std::min(queue().leases_max(), group_table::most_open - refused);
  return most - std::min(most, group_.leased.size());
}

group_queue::gates group_dispatch::open_gates() const {
  return group_.is_gated && context_.options.shard != 0 ? &group_.open_gates
                                                        : nullptr;
}

std::uint64_t group_dispatch::horizon() const {
  return row_.in_cluster() || group_.done.size() < single_done_max
           ? std::numeric_limits<std::uint64_t>::max()
           : *group_.done.rbegin();
}

group_queue::surroundings
group_dispatch::surroundings(node_life publisher) const {
  return {room(),
          [nodes = &nodes_](node_life life) { return nodes->is_slow(life); },
          publisher, open_gates()};
}

lease_terms group_dispatch::terms_of(group_lease given) const {
  return queue().terms_of({given.life, queue().member_with(given.sequence)});
}

bool group_dispatch::add(std::uint64_t sequence, const message_ptr& message) {
  if (row_.in_cluster())
    group_.nodes->last = sequence;
  groups_.note_flow(row_, 1, 0);
  auto around = surroundings(context_.proposer);
  if (sequence > horizon())
    around.room = 0;
  if (const auto to = queue().add(sequence, slot_of(*message), around))
    send({sequence, to->life}, &message);
  return queue().has_waiting();
}

void group_dispatch::add_returned(std::uint64_t sequence,
                                  const message_ptr& message) {
  prepare();
  add(sequence, message);
}

bool group_dispatch::finish(std::uint64_t sequence) {
  const bool is_behind_cursor = queue().release(sequence);
  if (!row_.in_cluster())
    return true;
  groups_.changed(row_);
  if (!is_behind_cursor || sequence <= group_.up_to
      || group_.done.size() < listed_done_max)
    return true;
  queue().note_unlisted(sequence);
  return false;
}

void group_dispatch::on_return(std::uint64_t sequence) {
  const auto leased = group_.leased.find(sequence);
  if (leased == group_.leased.end() || leased->second != context_.proposer)
    return;
  group_.room.note_full(leased->second); // for refused messages
  take_back(sequence);
  if (row_.in_cluster() || has_live_member())
    groups_.retry_later(row_);
}

void group_dispatch::take_back(std::uint64_t sequence) {
  // Only a cluster's node can read a message that is leased without its body.
  queue().take_back(sequence, !row_.in_cluster());
  groups_.changed(row_);
}

// ---- offers ----------------------------------------------------------------

bool group_dispatch::list(group_offer_command& to, std::uint64_t sequence,
                          const protocol::message& message) const {
  to.up_to = sequence;
  const auto slot = slot_of(message);
  if (!queue().awaits(sequence, slot, to.after)
      || (!group_.is_unassigned(sequence) && !queue().is_former(sequence)))
    return false;
  to.sequences.push_back(sequence);
  to.slots.push_back(slot);
  return true;
}

group_offer_command group_dispatch::list_resident(group_queue::demand wanted) {
  group_offer_command x;
  x.after = x.up_to = wanted.after;
  if (wanted.count == 0)
    return x;
  const auto end = std::min(last(), horizon());
  const auto bytes_max = offer_bytes_of(context_.options);
  const auto& all = row_.sequences;
  std::size_t bytes = 0;
  for (auto at = std::upper_bound(all.begin(), all.end(), wanted.after);
       at != all.end() && *at <= end; ++at) {
    if (x.sequences.size() >= wanted.count || bytes >= bytes_max)
      return x;
    const auto& message = **backlog_.find(*at);
    bytes += list(x, *at, message) ? message.memory() : 0;
  }
  x.up_to = std::max(x.up_to, end);
  return x;
}

void group_dispatch::offer() {
  if (!queue().has_waiting() || !context_.effects.leads_shard())
    return;
  while (!group_.reading && !(row_.in_cluster() && group_.nodes->offered)
         && room() > group_.leased.size() / 64) {
    auto wanted = queue().next_demand(horizon(), open_gates());
    if (!wanted)
      return;
    if (wanted->count != 0)
      wanted->count = std::clamp(wanted->count, offer_min, offer_max);
    if (wanted->count == 0 || wanted->after >= backlog_.floor()) {
      propose(list_resident(*wanted));
      continue;
    }
    backlog_wants wants;
    wants.filters.push_back({row_.row.id, wanted->after});
    wants.up_to = std::min(backlog_.floor(), horizon());
    wants.limit = wanted->count;
    wants.most_bytes = offer_bytes_of(context_.options);
    const handing_out why{row_.row.id, wants.up_to, wanted->after};
    group_.reading = true;
    groups_.read(std::move(wants), why);
  }
}

void group_dispatch::offer_page(backlog_finds&& found,
                                const handing_out& asked) {
  group_.reading = false;
  queue().review();
  if (!context_.effects.leads_shard())
    return;
  group_offer_command x;
  x.after = asked.behind;
  auto& read = group_.queued->read;
  read.clear();
  for (auto& one : found.messages)
    if (list(x, one.sequence, *one.message))
      read.push_back(std::move(one));
  x.up_to = std::max(x.after, found.more ? found.up_to : asked.floor);
  propose(std::move(x));
  offer();
}

void group_dispatch::propose(group_offer_command&& x) {
  x.revision = queue().revision();
  if (!row_.in_cluster()) // A single node logs no leases.
    return lease_offered(x);
  x.share_name = row_.name.share_name;
  x.filter = row_.name.filter;
  group_.nodes->offered = true;
  context_.effects.propose_next(std::move(x));
}

void group_dispatch::on_offer(const group_offer_command& x) {
  assert(row_.in_cluster());
  group_.nodes->offered = false;
  groups_.changed(row_);
  lease_offered(x);
}

void group_dispatch::lease_offered(const group_offer_command& x) {
  const auto read = std::exchange(group_.queued->read, {});
  const auto is_unassigned = [this](std::uint64_t sequence) {
    return group_.is_unassigned(sequence);
  };
  for (const auto& given :
       queue().take(x, surroundings(node_life::alone), is_unassigned)) {
    const auto at =
      std::partition_point(read.begin(), read.end(), [&](const auto& one) {
        return one.sequence < given.sequence;
      });
    const bool is_read = at != read.end() && at->sequence == given.sequence;
    send({given.sequence, given.to.life},
         is_read ? &at->message : backlog_.find(given.sequence));
  }
}

} // namespace troupe::shard
