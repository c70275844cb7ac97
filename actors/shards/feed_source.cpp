#include "actors/shards/feed_source.hpp"

#include "actors/feed/waiters.hpp"
#include "actors/queries/replica_queries.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/tenant_quota.hpp"
#include "protocol/hash.hpp"
#include "shard/rules.hpp"
#include "shard/split/split_record.hpp"
#include "shard/will_queue.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace troupe::actors {

namespace {

/// The applier has the rows of so many reads in memory together.
constexpr std::size_t reads_at_once = 64;

std::optional<awaited_forward> awaited_in(std::uint16_t to,
                                          const shard::forward_command& x) {
  if (!shard::holds(shard::rule::wills_come_first))
    return std::nullopt;
  if (const auto* will = std::get_if<shard::publish_command>(&x.what->what))
    return awaited_forward{will->message->publisher(), {to, x.sequence}};
  // Until then, a new session could read the messages of a discarded one.
  if (const auto* hold = std::get_if<shard::hold_command>(&x.what->what);
      hold != nullptr && !hold->holds)
    return awaited_forward{protocol::hash64(hold->client_id), {to, x.sequence}};
  return std::nullopt;
}

/// The place up to which an applied command has emptied the outbox.
std::optional<shard::cursor>
confirmed_by(const shard::command& command,
             const shard::shard_state_machine& state) {
  if (const auto* x = std::get_if<shard::forwarded_command>(&command))
    return shard::cursor{x->to, x->sequence};
  if (const auto* x = std::get_if<shard::forward_command>(&command);
      x != nullptr && x->from == shard::will_queue
      && state.has_forwarded({{x->from, x->sequence}}))
    return shard::cursor{x->from, x->sequence};
  return std::nullopt;
}

} // namespace

feed_source::feed_source(shard_replica& replica, applier& entries,
                         query_runner& queries)
  : replica_(replica),
    applier_(entries),
    queries_(queries),
    server_(replica.life(), [this](shard::node_life of, bool is_gap) {
      return summarize(of, is_gap);
    }) {}

void feed_source::state_loaded() {
  close_streams();
  server_.window().restart(replica_.applied());
  queries_.reached(replica_.applied());
  claims_.state_loaded();
  lives_.clear();
  // The feed of a split's new shard begins without a summary, so its first
  // entry reports all incarnations. Nodes only know those that shard 0 has told
  // them of, which may be older or newer.
  if (replica_.number() != 0 && replica_.state().split()
      && replica_.applied() == shard::split_record::first_index)
    return;
  for (const auto& x : replica_.state().proposers())
    lives_.push_back(x.life);
}

void feed_source::close_streams() {
  server_.close_streams();
  queries_.abandon();
  readers_.clear();
}

// ---- recording -------------------------------------------------------------

void feed_source::begin_entry(shard::log_entry& entry) {
  name_waiters(entry);
  proposer_ = entry.from;
  metadata_changes_ = 0;
  server_.window().open(replica_.applied(), replica_.here().now());
}

void feed_source::end_entry(const shard::log_entry& entry) {
  note_incarnations();
  if (applier_.counts())
    for (const auto& command : entry.commands) {
      if (const auto place = confirmed_by(command, replica_.state()))
        server_.window().add(feed_window::all_nodes, outbox_confirmed{*place});
      else if (const auto* claim = std::get_if<shard::claim_command>(&command))
        budget_.note_claim(shard::node_of(claim->who.life), replica_.applied(),
                           replica_.here().now());
    }
  add_for_proposer(entry_outcome{
    replica_.applied(), entry.number, entry.fences, applier_.counts(),
    replica_.state().is_over(entry.from), entry.at});
  server_.window().close();
  queries_.reached(replica_.applied());
  announce_totals(false);
  if (server_.needs_summary()) // under load, the next entry begins at once
    server_.send(replica_.here().now());
}

void feed_source::add(shard::node_life to, feed_item&& what) {
  // The log's own entries have no proposer, and old ones may name no node.
  if (to != shard::node_life::alone && server_.window().is_open())
    server_.window().add(to, std::move(what));
}

void feed_source::add_for_proposer(feed_item&& what) {
  add(proposer_, std::move(what));
}

void feed_source::add_copy(const message_ptr& message,
                           shard_position position) {
  if (!server_.is_serving() && !shard::holds(shard::rule::windows_have_copies))
    return;
  const auto* publish =
    std::get_if<shard::publish_command>(&applier_.current_command());
  message_copy copy{message, position};
  if (publish != nullptr && publish->relayed_as != 0)
    server_.window().add(
      feed_window::all_nodes,
      repeated_copy{std::move(copy), proposer_, publish->relayed_as});
  else
    server_.window().add(feed_window::all_nodes, std::move(copy));
}

void feed_source::add_grant(client_ref who, const std::string& client_id,
                            const shard::claim_granted& what) {
  note_incarnations(); // see `latest_lives`
  const auto client = protocol::hash64(client_id);
  claims_.note_grant(client);
  add(who.life,
      session_grant{who, client,
                    std::make_shared<const shard::claim_granted>(what)});
}

metadata_change
feed_source::add_metadata_change(const std::string& key,
                                 const shard::shared_record* record) {
  // A node gives the new shards the incarnations that it knows at the cut, and
  // the entry of the cut may have ended one.
  if (key == shard::split_record::key)
    note_incarnations();
  metadata_change change{replica_.applied(), metadata_changes_++, key, {}};
  if (record != nullptr)
    change.record = *record;
  server_.window().add(feed_window::all_nodes, change);
  return change;
}

void feed_source::note_forward(std::uint16_t to,
                               const shard::forward_command& x) {
  if (const auto awaited = awaited_in(to, x))
    server_.window().add(feed_window::all_nodes, *awaited);
}

void feed_source::retained_changed(int by) {
  if (!server_.window().is_open())
    return;
  if (const bool added = by > 0;
      replica_.state().retained_count() == (added ? 1U : 0U))
    server_.window().add(feed_window::all_nodes, retained_presence{added});
}

void feed_source::note_incarnations() {
  // The state only appends to its list, or changes an incarnation in place.
  const auto& known = replica_.state().proposers();
  lives_.resize(known.size());
  for (std::size_t i = 0; i < known.size(); ++i)
    if (std::exchange(lives_[i], known[i].life) != known[i].life)
      server_.window().add(feed_window::all_nodes,
                           incarnation_seen{known[i].life});
}

std::vector<feed_item> feed_source::summarize(shard::node_life of,
                                              bool is_gap) const {
  const auto& state = replica_.state();
  feed_reset reset{0, state.fences_of(of), is_gap, state.is_over(of)};
  for (const auto& x : state.proposers())
    if (x.life == of) {
      reset.number = x.number;
      reset.fenced = x.unheard_fences;
    }
  reset.forwarded = state.forwarded();
  std::vector<feed_item> items;
  items.emplace_back(reset);
  for (const auto& x : state.proposers())
    items.emplace_back(incarnation_seen{x.life});
  items.emplace_back(retained_presence{state.retained_count() != 0});
  if (is_gap) {
    std::multimap<std::uint64_t, doubted_lease> leases;
    state.for_each_lease(of, [&](const shard::filter_name& group,
                                 std::uint64_t sequence,
                                 const shard::lease_terms& terms) {
      leases.emplace(sequence, doubted_lease{{group.share_name,
                                              group.filter,
                                              {replica_.number(), sequence}},
                                             terms});
    });
    for (auto& lease : leases) // in the order of delivery
      items.emplace_back(std::move(lease.second));
  }
  auto confirmed = state.forwarded();
  state.for_each_forward(
    [&](std::uint16_t to, const shard::forward_command& x) {
      auto& up_to = shard::sequence_of(confirmed, to);
      up_to = std::min(up_to, x.sequence - 1);
      if (const auto awaited = awaited_in(to, x))
        items.emplace_back(*awaited);
    });
  for (const auto& up_to : confirmed)
    items.emplace_back(outbox_confirmed{up_to});
  if (replica_.number() == shard::shared_records::shard)
    items.emplace_back(
      metadata_snapshot{replica_.applied(),
                        std::make_shared<const shard::shared_records::table>(
                          state.records().all()),
                        state.records().packed()});
  return items;
}

void feed_source::announce_totals(bool is_tick) {
  if (!server_.is_serving())
    return;
  const auto* known = server_.totals();
  const auto counts = counts_of(replica_.state());
  const auto& tenant_sessions = replica_.state().tenant_sessions();
  const auto revision = replica_.state().sessions_revision();
  const bool is_unchanged = std::exchange(sessions_seen_, revision) == revision;
  // Limits depend on these three. The others would cost a frame to every node
  // for each stored message and each reconnect.
  if (known != nullptr && !is_tick && counts.retained == known->counts.retained
      && counts.delayed == known->counts.delayed
      && (is_unchanged || tenant_sessions == known->tenant_sessions))
    return;
  shard_totals next{counts};
  next.tenant_sessions = tenant_sessions;
  next.tenant_usage = replica_.state().usage_of_tenants();
  next.full_tenants =
    full_tenants_of(replica_.here().shared(), replica_.storage());
  // A node that skips cannot tell which of these have other subscribers.
  if (auto& disk = *replica_.storage(); disk.has_full_filters())
    next.full_filters =
      disk.shares().full_in(replica_.number(), disk.options().shares.skips);
  if (known == nullptr || (is_tick && groups_seen_at_ != replica_.applied())) {
    next.has_event_group =
      replica_.here().shared().news.is_stored(replica_.here())
        ? replica_.state().has_event_filter()
        : has_event_group(replica_.state());
    groups_seen_at_ = server_.window().last();
  } else {
    next.has_event_group = known->has_event_group;
  }
  if (known == nullptr || next != *known)
    server_.announce(std::make_shared<const shard_totals>(std::move(next)));
}

// ---- reads -----------------------------------------------------------------

bool feed_source::needs_proof(const feed_query& query) const {
  if (const auto* barrier = std::get_if<barrier_read>(&query))
    return barrier->catches_up;
  const auto* fetch = std::get_if<shard::fetch_read>(&query);
  if (fetch == nullptr) // a retained message must not be an outdated one
    return true;
  // The client may have got further on a node that follows a later leader.
  const auto seen = fetch->only.empty() ? fetch->after : fetch->only.back();
  return seen > replica_.state().last_sequence();
}

void feed_source::begin_reads() {
  if (replica_.state().awaits_division()) // It has the rows of other shards.
    return;
  auto& proof = server_.proof();
  if (std::exchange(readers_term_, proof.term()) != proof.term()
      || !server_.is_serving())
    readers_.clear();
  std::vector<node_read> ready;
  std::uint64_t round = 0;
  for (auto& one : server_.take_reads()) {
    if (!needs_proof(one.read.query)) {
      ready.push_back(std::move(one));
      continue;
    }
    if (!one.read.is_proven && round == 0) {
      round = proof.request();
      proof.hurry();
    }
    const auto awaited = one.read.is_proven ? 0 : round;
    readers_.emplace(awaited, std::move(one));
  }
  serve(std::move(ready), 0);
  if (readers_.empty() || !relay_.is_current())
    return;
  std::vector<node_read> proven;
  while (!readers_.empty() && proof.is_proven(readers_.begin()->first))
    proven.push_back(std::move(readers_.extract(readers_.begin()).mapped()));
  serve(std::move(proven), applier_.last_committed());
  claims_.answer_claims();
}

void feed_source::serve(std::vector<node_read>&& reads,
                        shard::log_index index) {
  auto place = server_.window().place();
  if (const feed_place current{index + 1, 0}; current.is_after(place))
    place = current;
  std::vector<shard::command> pages;
  for (auto& one : reads) {
    const client_ref who{one.read.id, 1, 0, one.from};
    if (auto* fetch = std::get_if<shard::fetch_read>(&one.read.query)) {
      fetch->who = who;
      pages.emplace_back(std::move(*fetch));
    } else if (auto* scan =
                 std::get_if<shard::retained_read>(&one.read.query)) {
      scan->who = who;
      pages.emplace_back(std::move(*scan));
    } else if (std::holds_alternative<claim_read>(one.read.query)) {
      claims_.add(std::move(one));
    } else if (auto* query = std::get_if<shard_query>(&one.read.query)) {
      queries_.run_after(index, std::move(*query),
                         [this, who](shard_answer_ptr answer) {
                           if (answer) // otherwise the streams were closed
                             server_.answer(who.life, server_.window().place(),
                                            {who.slot, subscription_committed{},
                                             std::move(answer)});
                         });
    } else {
      server_.answer(one.from, place, {one.read.id, subscription_committed{}});
    }
    if (pages.size() == reads_at_once)
      applier_.add_reads(std::exchange(pages, {}));
  }
  if (!pages.empty())
    applier_.add_reads(std::move(pages));
}

void feed_source::answer_read(client_ref who, client_event&& page) {
  server_.answer(who.life, server_.window().place(),
                 {who.slot, std::move(page)});
}

} // namespace troupe::actors
