#include "actors/shards/feed_consumer.hpp"

#include "actors/clients/events/client_origins.hpp"
#include "actors/clients/events/event_reports.hpp"
#include "actors/clients/events/presence_reports.hpp"
#include "actors/clients/groups/group_lines.hpp"
#include "actors/feed/waiters.hpp"
#include "actors/shards/local_delivery.hpp"
#include "actors/shards/split/node_switch.hpp"
#include "protocol/hash.hpp"

#include <span>

namespace troupe::actors {

namespace {

/// A claim waits no longer than this for the release of its session.
constexpr std::chrono::seconds hand_over_max{3};
/// Tells the reads of `held_leases` from those of `group_arrivals`.
constexpr client_ref lease_checker{0, 1};
constexpr std::size_t large_group_message = 16'384;

} // namespace

feed_consumer::feed_consumer(shard_access& access, proposer& proposals)
  : reactor_(access.here()),
    access_(access),
    proposer_(proposals),
    client_(access.life(), reactor_.shared().route_seed) {}

void feed_consumer::receive(const command_batch& in) {
  for (const auto& change : in.routes)
    client_.change_route(change);
  for (const auto& barrier : in.barriers)
    client_.read(barrier.who, barrier_read{barrier.catches_up});
}

bool feed_consumer::intercept(shard::command& command) {
  // An operator's claim has no arrival, and does not wait.
  if (auto* claim = std::get_if<shard::claim_command>(&command);
      claim != nullptr && claim->arrival.is_known()) {
    gate_.add(std::move(*claim), reactor_.now());
    return true;
  }
  proposer_.prepare_claim(command);
  return claims_.intercept(command);
}

void feed_consumer::admit_claims() {
  if (gate_.empty())
    return;
  // A split and a shutdown wait until no claim is left.
  const auto& node = reactor_.shared();
  const bool is_limited =
    claim_share_ != 0 && !node.layout.is_splitting() && !node.stopping.load();
  auto open =
    is_limited ? proposer_.claims() + claims_.claimant().uncommitted() : 0;
  while (!gate_.empty() && (!is_limited || open < claim_share_)) {
    auto [claim, is_late] = gate_.take(reactor_.now());
    if (is_late) {
      reactor_.router().to_client(claim.who, claim_late{});
      continue;
    }
    ++open;
    shard::command command{std::move(claim)};
    proposer_.prepare_claim(command);
    if (!claims_.intercept(command))
      proposer_.add(std::move(command));
  }
}

void feed_consumer::begin_at(shard::log_index index) {
  const auto& parent = reactor_.shared().splitting->inherited();
  for (const auto life : parent.incarnations)
    proposer_.note_incarnation(life);
  access_.clock() = parent.clock;
  client_.continue_after(index);
  own_index_ = index;
  has_started_ = doubts_retained_ = true;
}

bool feed_consumer::propose() {
  // The first summary would skip the answers of an earlier entry.
  if (!has_started_ || repair_.owners().holds_answers())
    return false;
  const bool has_entry = proposer_.propose(connacks_.awaits_any());
  if (!has_entry && proposer_.pending() != nullptr)
    return false;
  const bool has_unlogged = publisher_.note_proposal();
  if (!has_entry || proposer_.pending_is_logged())
    return has_unlogged;
  finish_pending();
  return true;
}

void feed_consumer::finish_pending() {
  const auto entry = proposer_.accepted();
  proposer_.return_credit();
  publisher_.note_commit();
  repair_.owners().note_entry(*entry);
  departed_.sweep();
  for (auto& command : entry->commands)
    if (auto* fetch = std::get_if<shard::fetch_read>(&command)) {
      const auto who = fetch->who;
      client_.read(who, std::move(*fetch));
    } else if (auto* scan = std::get_if<shard::retained_read>(&command)) {
      const auto who = scan->who;
      client_.read(who, std::move(*scan));
    } else if (const auto* back =
                 std::get_if<shard::group_return_command>(&command)) {
      leases_.remove(back->share_name, back->filter, back->sequence);
    } else if (const auto* done =
                 std::get_if<shard::group_done_command>(&command)) {
      leases_.remove(done->share_name, done->filter, done->sequence);
    }
}

void feed_consumer::share_among(std::size_t shards) noexcept {
  client_.share_among(shards);
  publisher_.share_among(shards);
  groups_.share_among(shards);
}

void feed_consumer::tick() {
  departed_.sweep();
  queries_.renew_lookups(reactor_.now());
  queries_.expire(reactor_.shared().cut_off.load() ? shard::never
                                                   : reactor_.now());
  client_.tick(proposer_.pending() != nullptr, reactor_.now());
  proposer_.tick();
  publisher_.tick();
  repair_.tick();
  if (groups_.empty()) // Leases that wait for a member are not in doubt.
    for (auto& check : leases_.take_checks())
      client_.read(lease_checker, std::move(check));
  if (!client_.has_items())
    for (auto& place : repair_.takes().take_due())
      take(unclaimed_message{std::move(place)});
  claims_.claimant().tick(reactor_.now());
}

queue_heads feed_consumer::heads() const noexcept {
  const bool waits = proposer_.pending() != nullptr || proposer_.has_commands();
  return {waits ? own_index_ + 1 : 0, client_.oldest_read()};
}

bool feed_consumer::deliver() {
  auto& slice = reactor_.slice();
  while (!repair_.is_visiting()
         && (repair_.has_items() || client_.has_items())) {
    if (slice.over() || reactor_.router().is_congested())
      return false;
    if (auto item =
          repair_.has_items() ? repair_.next_item() : client_.next_item())
      std::visit([this](auto& x) { take(x); }, *item);
    slice.did(1);
  }
  return true;
}

// ---- messages --------------------------------------------------------------

void feed_consumer::route(message_ptr message, shard_position position) {
  auto& routing = reactor_.router();
  const auto& to = routing.match(message->topic());
  if (to.groups.empty()) {
    routing.route(std::move(message), position, to, nullptr);
    return;
  }
  auto others = to; // the shard chooses the node for each group
  others.groups.clear();
  routing.route(std::move(message), position, others, nullptr);
}

void feed_consumer::take(message_copy& x) {
  route(std::move(x.message), x.position);
}

void feed_consumer::take(repeated_copy& x) {
  if (!repetitions_.has_had(x, reactor_.order_keys())) {
    reactor_.router().route_repeated(x.copy.message, x.copy.position,
                                     audience::not_moved);
    return;
  }
  count(reactor_.numbers().unlogged_duplicates);
  if (x.copy.message->qos() != protocol::qos::at_most_once)
    reactor_.router().route_repeated(x.copy.message, x.copy.position,
                                     audience::durable);
}

void feed_consumer::take(const relayed_copies& x) {
  auto* const origin = repetitions_.origin_of(x);
  if (origin == nullptr)
    return;
  for (const auto& one : *x.messages)
    if (!origin->take(one, reactor_.order_keys()))
      count(reactor_.numbers().unlogged_duplicates);
    else if (one.number <= x.repeated)
      reactor_.router().route_repeated(one.message, {}, audience::not_moved);
    else
      route(one.message, {});
}

void feed_consumer::take(const doubted_lease& x) {
  if (leases_.add_missed(x.place))
    pass_on(groups_.add(
      {x.place.share_name, x.place.filter, {}, x.place.position, 0, x.terms},
      members_of(x.place.share_name, x.place.filter)));
}

void feed_consumer::take(group_message& x) {
  if (x.position && !leases_.add(x))
    return;
  // Once it is finished, the replicas need not write it a second time.
  if (x.message && x.message->memory() >= large_group_message)
    proposer_.hurry_group_acks();
  if (x.terms.is_pressed)
    proposer_.hurry_group_acks();
  // Only a stored message can wait without a bound on the time.
  if (x.message && (!x.position || groups_.empty())) {
    deliver_to_group(reactor_, access_.number(), x.share_name, x.filter,
                     x.message, x.position, x.failures, x.terms);
    return;
  }
  const auto members = members_of(x.share_name, x.filter);
  pass_on(groups_.add(std::move(x), members));
}

group_arrivals::members
feed_consumer::members_of(const std::string& share_name,
                          const std::string& filter) const {
  using members = group_arrivals::members;
  const auto* group = reactor_.shared().index.find_group(share_name, filter);
  return group == nullptr || group->members.load()->empty() ? members::gone
                                                            : members::ready;
}

void feed_consumer::pass_on(group_arrivals::progress&& next) {
  for (const auto& x : next.ready)
    if (x.message || x.terms.recall != 0)
      deliver_to_group(reactor_, access_.number(), x.share_name, x.filter,
                       x.message, x.position, x.failures, x.terms);
    else
      reactor_.outboxes().to_shard(
        access_.number(),
        shard::group_done_command{x.share_name, x.filter, x.position.sequence});
  for (auto& place : next.returned)
    take(unclaimed_message{std::move(place)});
  if (next.read)
    client_.read({}, std::move(*next.read));
}

void feed_consumer::take(const unclaimed_message& x) {
  repair_.takes().remove(x.place);
  // Its shard has the message itself, and takes only its place from here.
  reactor_.outboxes().to_shard(
    x.place.position.shard,
    shard::group_return_command{x.place.share_name, x.place.filter,
                                protocol::message::make({.topic = "-"}),
                                x.place.position.sequence});
}

void feed_consumer::take(const retained_presence& x) {
  doubts_retained_ = false;
  reactor_.shared().retained_in_shard[access_.number()].store(x.any ? 1 : 0);
}

void feed_consumer::take(const shard_totals_ptr& x) {
  if (doubts_retained_)
    take(retained_presence{x->counts.retained != 0});
  access_.set_totals(*x);
  reactor_.shared().tenants.set_stored_sessions(access_.number(),
                                                x->tenant_sessions);
  auto& tenants = reactor_.shared().tenants.storage();
  tenants.set_usage(access_.number(), {x->counts.retained, x->counts.delayed},
                    x->tenant_usage);
  tenants.set_full_at_leader(access_.number(), x->full_tenants);
  has_totals_ = true;
  reactor_.shared().event_groups[access_.number()].store(x->has_event_group);
}

// ---- answers ---------------------------------------------------------------

void feed_consumer::take(client_answer& x) {
  const auto command = x.who.slot;
  const bool is_own = names_command(x.who);
  if (is_own
      && (proposer_.pending() == nullptr
          || !resolve_waiter(*proposer_.pending(), x))) {
    acks_.skip();
    return;
  }
  if (const auto* acked = std::get_if<publish_acked>(&x.what)) {
    const auto* own =
      is_own ? &proposer_.pending()->commands[command] : nullptr;
    if (const auto* publish = std::get_if<shard::publish_command>(own)) {
      if (acked->reason == protocol::reason_code::session_taken_over
          && proposer_.is_fenced(*own)) {
        proposer_.count_too_late(*publish);
        return acks_.skip();
      }
      if (!acked->is_stored)
        publisher_.note_not_stored(publish->message->topic());
    }
    if (!acks_.hold(x.who, *acked))
      acknowledge_publish(reactor_, x.who, *acked);
    return;
  }
  if (std::holds_alternative<claim_superseded>(x.what)
      || std::holds_alternative<claim_late>(x.what)
      || std::holds_alternative<claim_refused>(x.what))
    repair_.owners().note_answer(x.who, proposer_.pending() != nullptr);
  if (const auto* evicted = std::get_if<eviction>(&x.what)) {
    proposer_.note_eviction();
    hands_over_until_ = reactor_.now() + hand_over_max;
    if (connacks_.hold_eviction(x.who, *evicted))
      return;
  }
  reactor_.router().to_client(x.who, std::move(x.what));
}

void feed_consumer::take(const delivery_note& x) {
  if (!x.is_done)
    return acks_.await(x);
  for (const auto& ack : acks_.confirm(x))
    acknowledge_publish(reactor_, ack.who, ack.what);
}

void feed_consumer::take(read_answer& x) {
  const auto asked = client_.finish_read(x.id);
  if (!asked)
    return;
  queries_.note_answer(x.id);
  const auto who = asked->who;
  const auto* fetch = std::get_if<shard::fetch_read>(&asked->query);
  const auto* claim = std::get_if<claim_read>(&asked->query);
  const bool is_of_group = fetch != nullptr && !fetch->share_name.empty();
  if (is_of_group && who == lease_checker)
    leases_.checked(*fetch, *std::get<fetched_page_ptr>(x.what));
  else if (is_of_group)
    pass_on(groups_.supply(*fetch, *std::get<fetched_page_ptr>(x.what),
                           members_of(fetch->share_name, fetch->filter)));
  else if (claim != nullptr && claim->what >= claim_read::step::verify)
    repair_.answered(*claim, std::move(x.what));
  else if (claim != nullptr)
    claims_.answered(
      *claim, x.what,
      !connacks_.awaits(protocol::hash64(claim->claim.client_id)));
  else if (std::holds_alternative<shard_query>(asked->query))
    queries_.finish(x.id, std::move(x.of_query));
  else
    reactor_.router().to_client(who, std::move(x.what));
}

void feed_consumer::take(const metadata_answer& x) {
  const auto& pending = proposer_.pending();
  if (pending == nullptr || x.command >= pending->commands.size())
    return;
  if (const auto* put =
        std::get_if<shard::put_record_command>(&pending->commands[x.command]))
    answer_metadata_put(reactor_, put->token, x.done, x.revision);
}

// ---- owners of sessions ----------------------------------------------------

void feed_consumer::take(session_grant& x) {
  proposer_.share_incarnations();
  repair_.owners().note_answer(x.who, proposer_.pending() != nullptr);
  if (claims_.claimant().committed(x.client, x.who, x.grant))
    return;
  if (connacks_.awaits(x.client))
    connacks_.hold(x.client, x.who, std::move(x.grant));
  else
    reactor_.router().to_client(x.who, std::move(x.grant));
}

void feed_consumer::take(const awaited_forward& x) {
  connacks_.add(x.client, x.place);
}

void feed_consumer::take(const outbox_confirmed& x) {
  repair_.takes().confirm(x.up_to);
  if (!connacks_.awaits_any())
    return;
  const auto is_committed = [&x](shard::cursor place) {
    return place.shard == x.up_to.shard && place.sequence <= x.up_to.sequence;
  };
  for (auto& held : connacks_.release(is_committed)) {
    reactor_.router().to_client(held.who, std::move(held.grant));
    if (held.evicted)
      reactor_.router().to_client(held.who, eviction{*held.evicted});
  }
}

void feed_consumer::take(const client_fenced& x) {
  proposer_.fence(x.former);
  publisher_.fence(x.former);
  departed_.close(x.former);
}

void feed_consumer::take(const incarnation_seen& x) {
  proposer_.note_incarnation(x.life);
}

void feed_consumer::take(const lost_connection& x) {
  const auto node = name_of_node(x.node);
  shard::presence_command end{.what = shard::presence_command::kind::lost,
                              .client_id = x.client_id,
                              .connection = {.node = x.node},
                              .calls_hooks = true,
                              .user_name = x.user_name,
                              .reason = "node_down"};
  add_events_of_lost(reactor_, node, end);
  publish_ordered(reactor_, std::move(end));
}

// ---- this node's entries ---------------------------------------------------

void feed_consumer::take(const forward_applied& x) {
  reactor_.outboxes().to_shard(
    x.up_to.shard,
    shard::forwarded_command{access_.number(), x.up_to.sequence});
}

void feed_consumer::take(const entry_outcome& x) {
  if (!x.counted && x.is_over)
    reactor_.shared().given_up();
  const auto& pending = proposer_.pending();
  if (pending == nullptr || pending->number != x.number
      || pending->fences != x.fences)
    return; // the entry is in the log more than once
  own_index_ = x.index;
  has_settled_ = true;
  access_.clock().take_own(x.at, proposer_.proposed_at(), reactor_.exact_now());
  if (x.counted || x.is_over)
    finish_pending();
  else
    proposer_.refused();
}

void feed_consumer::take(const feed_reset& x) {
  has_started_ = has_settled_ = true;
  if (!x.is_gap)
    return;
  if (x.is_over)
    reactor_.shared().given_up();
  const bool can_repair = repair_.can_repair(x, proposer_.fences());
  shard::entry_ptr missed;
  while (proposer_.pending() != nullptr
         && (x.is_over || proposer_.pending()->number <= x.number)) {
    auto entry = proposer_.pending();
    own_index_ = client_.position();
    finish_pending();
    if (missed == nullptr)
      missed = std::move(entry);
    else
      missed->commands.insert(missed->commands.end(), entry->commands.begin(),
                              entry->commands.end());
  }
  if (!can_repair) {
    if (access_.number() == 0)
      reactor_.shared().splitting->note_lost_fences();
    // Unknown fences may have voided some of its messages.
    if (missed != nullptr && !x.is_over && missed->fences == x.fences)
      for (auto& answer : implied_answers(*missed))
        take(answer);
    publisher_.reconcile_with_gap();
    proposer_.reconcile_with_gap(x.fences);
    return repair_.visit(gap_kind::unknown);
  }
  for (const auto fenced : std::span{x.fenced}.last(
         static_cast<std::uint16_t>(x.fences - proposer_.fences())))
    take(client_fenced{shard::connection_at(fenced, access_.life())});
  if (const auto& pending = proposer_.pending();
      pending != nullptr
      && !shard::fenced_since(
        static_cast<std::uint16_t>(x.fences - pending->fences), x.fenced, true))
    proposer_.refused(); // it was, or it will be
  if (missed != nullptr) // These may be void, so they get no acknowledgement.
    std::erase_if(missed->commands, [this](const shard::command& command) {
      return proposer_.is_fenced(command);
    });
  repair_.repair(x, missed.get());
}

// ---- the cluster metadata and the local replica ----------------------------

void feed_consumer::take(const metadata_change& x) {
  apply_metadata(x);
  if (x.key == shard::split_record::key && x.record)
    reactor_.shared().splitting->delivered(x.record->value);
}

void feed_consumer::take(const metadata_snapshot& x) {
  replace_metadata(x.index, *x.records, x.packed);
  if (const auto split = x.records->find(std::string{shard::split_record::key});
      split != x.records->end())
    reactor_.shared().splitting->delivered(split->second.value);
}

void feed_consumer::apply_metadata(const metadata_change& change) {
  if (std::pair{change.index, change.number} < next_metadata_)
    return;
  next_metadata_ = {change.index, change.number + 1};
  reactor_.shared().records.changed(change.key,
                                    change.record ? &*change.record : nullptr);
}

void feed_consumer::replace_metadata(
  shard::log_index index, const shard::shared_records::table& records,
  const base::packed_map& packed) {
  if (index < next_metadata_.first)
    return;
  next_metadata_ = {index + 1, 0};
  reactor_.shared().records.replace(records, packed);
}

} // namespace troupe::actors
