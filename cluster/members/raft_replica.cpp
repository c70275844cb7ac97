#include "cluster/members/raft_replica.hpp"

#include "actors/shards/replica_driver.hpp"
#include "actors/shards/shard_feed.hpp"
#include "cluster/members/replicas.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/shares.hpp"
#include "shard/state/row_codec.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

using shard::node_id;

namespace {

/// A shard is told again after so many ticks that a life is over.
constexpr unsigned told_again = 10;

/// Of the logs of one leader, for members that are close behind: fresh memory
/// costs more than what a slow one reads from the disk.
constexpr std::size_t most_in_memory = std::size_t{8} << 20;

} // namespace

raft_replica::raft_replica(replicas& of, const actors::log_parts& parts,
                           cluster::member_callbacks calls, bool is_blank)
  : of_(of),
    shard_(parts.shard),
    actor_(*parts.on.shared().shard_actors[shard_]),
    place_{.shard = shard_,
           .on = parts.on,
           .disk = actor_.disk(),
           .send =
             [this](node_id to, letter_kind kind, const std::string& bytes) {
               of_.send(to, channel_of(kind, shard_), links::lane::bulk, bytes);
             },
           .schedule = [this] { of_.schedule(); },
           .counted = of.counted_,
           .part_bytes = of.options_.state_part_bytes},
    log_(of.options_.self, options(parts, is_blank), of.engine_, parts.store,
         parts.times, callbacks(std::move(calls))),
    sender_(place_, log_.raft(), of.states_),
    receiver_(place_, log_, actor_, of.options_.state_memory_bytes),
    kept_(place_, log_.raft(), of.options_.kept_bytes,
          !of.options_.placement.site.empty()),
    mover_(shard_, of.self(), log_.raft(), sender_, of.placement_),
    committed_(is_blank ? 0 : parts.applied) {
  actor_.replica()->trim_by(
    [this](shard::log_index up_to) { kept_.stored(up_to); });
  of_.schedule();
}

cluster::raft_options raft_replica::options(const actors::log_parts& parts,
                                            bool is_blank) const {
  cluster::raft_options made;
  made.shard = parts.shard;
  made.kept_bytes =
    std::min(shard::link_share(most_in_memory, parts.on.dials().shards),
             of_.options_.kept_bytes);
  made.election_ticks = of_.options_.election_ticks;
  made.is_blank = is_blank;
  if (is_blank)
    return made;
  made.applied = parts.applied;
  made.is_blank = parts.inherited && parts.inherited->has_rows;
  if (parts.inherited)
    made.start = parts.inherited->start;
  else if (const auto start = place_.disk.state().get(
             static_cast<std::uint8_t>(shard::row_family::applied),
             shard::start_key(parts.shard)))
    made.start = shard::decode_log_start(
      {reinterpret_cast<const std::uint8_t*>(start->data()), start->size()});
  else if (!of_.options_.joins)
    made.start.members.voters = of_.options_.voters;
  return made;
}

cluster::member_callbacks
raft_replica::callbacks(cluster::member_callbacks&& given) {
  auto made = std::move(given);
  made.committed = [this, take = std::move(made.committed)](
                     shard::log_index index, const shard::entry_ptr& entry) {
    committed_ = index;
    of_.stir();
    take(index, entry);
  };
  made.status_changed = [this, tell = std::move(made.status_changed)] {
    count_status();
    tell();
  };
  made.send = [this](node_id to, std::span<const std::uint8_t> bytes) {
    of_.send(to, channel_of(letter_kind::raft, shard_), bytes);
  };
  made.send_append = [this](node_id to, std::span<const std::uint8_t> bytes,
                            raft_message_class is) {
    of_.send_append(to, channel_of(letter_kind::raft, shard_), bytes, is);
  };
  made.fetch = [this](shard::log_index from, shard::log_index to) {
    of_.stir();
    kept_.fetch(from, to);
  };
  made.send_state = [this](node_id to, shard::log_index index, std::uint64_t) {
    // A quiet shard is not written for a change of members, and a node that
    // lost its disk takes no state in which it votes.
    actor_.flush();
    const auto* placed = mover_.placed();
    sender_.begin(to, index, placed != nullptr && placed->has_learner(to));
  };
  made.blank = [this](node_id x) { replace_member(x); };
  return made;
}

bool raft_replica::has_voter(node_id node) const {
  return std::ranges::contains(raft().members().voters, node);
}

bool raft_replica::has_voters(const std::vector<node_id>& all) const {
  return std::all_of(all.begin(), all.end(),
                     [this](node_id x) { return has_voter(x); });
}

void raft_replica::receive(node_id from, letter_kind kind,
                           std::span<const std::uint8_t> bytes) {
  if (kind == letter_kind::raft)
    raft().step(bytes);
  else if (kind == letter_kind::proposal)
    log_.take(bytes);
  else if (kind == letter_kind::state)
    receiver_.take(from, decode_part(bytes));
  else if (kind == letter_kind::answer)
    sender_.take(from, decode_answer(bytes));
}

std::size_t raft_replica::take_size() noexcept {
  const auto size = raft().take_size();
  kept_.committed(size);
  return size;
}

replica_figures raft_replica::figures() const {
  replica_figures made;
  made.shard = shard_;
  made.leads = is_leader();
  made.votes = has_voter(of_.self());
  made.voters = static_cast<std::uint16_t>(raft().members().voters.size());
  made.leader = static_cast<links::node_id>(raft().leader());
  made.term = raft().term();
  made.applied = applied();
  made.snapshot_bytes = receiver_.bytes_received();
  return made;
}

shard::log_index raft_replica::applied() const noexcept {
  return std::max(committed_, raft().trimmed());
}

bool raft_replica::may_rest() const {
  return of_.hears(raft().leader()) && mover_.is_settled(of_.options_.voters);
}

void raft_replica::tick(const std::vector<std::uint32_t>& avoided) {
  auto& driver = *actor_.replica();
  driver.mark_slow_nodes(avoided);
  change_members();
  yield_if_unreadable(avoided);
  end_lives();
  driver.serve_without(
    [this](shard::node_life owner) {
      of_.stir();
      return of_.is_silent(owner);
    },
    of_.suspected_);
  driver.settle_ended_lives();
  driver.retry_outbox();
  sender_.tick();
  receiver_.tick();
  kept_.tick();
  kept_.shrink();
  if (of_.sites_.exists() || !of_.options_.placement.site.empty()) {
    keep_for_standby();
    measure_lag();
  }
}

void raft_replica::yield_if_unreadable(
  const std::vector<std::uint32_t>& avoided) {
  constexpr std::chrono::seconds between_yields{2};
  if (!place_.disk.is_unreadable(shard_))
    return;
  if (!is_leader())
    return place_.disk.set_unreadable(shard_, false);
  auto others = raft().members().voters;
  std::erase_if(others, [&](node_id node) {
    return node == of_.self() || sender_.sends_to(node)
           || std::ranges::count(avoided, static_cast<std::uint32_t>(node))
                != 0;
  });
  if (others.empty() || place_.on.now() < may_yield_at_)
    return;
  may_yield_at_ = place_.on.now() + between_yields;
  of_.transfer(shard_, others[yields_++ % others.size()]);
}

void raft_replica::keep_for_standby() {
  if (of_.options_.voters.empty()) // The metadata has not arrived yet.
    return;
  const auto* placed = mover_.placed();
  if (placed == nullptr)
    return kept_.keep_for({}, 0, 0);
  const auto& disk = place_.disk;
  auto bytes_max = of_.options_.placement.standby_log_bytes;
  // The log must not be what makes this node refuse messages.
  if (disk.total_bytes() != 0)
    bytes_max = std::min(bytes_max, disk.total_bytes() / 4);
  if (disk.space() != storage::space_level::enough || !has_voter(of_.self()))
    bytes_max = 0;
  kept_.keep_for(placed->learners,
                 shard_ < of_.learned_.size() ? of_.learned_[shard_] : 0,
                 bytes_max / of_.members_.size());
}

void raft_replica::measure_lag() {
  if (!of_.sites_.measures_lag()) {
    point_ = {};
    return;
  }
  // Until the new shards of a split are here, later times would lack their
  // data.
  if (const auto& split = actor_.state().split();
      split && split->is_done() && !place_.disk.is_split())
    return;
  point_.applied(applied());
  const auto now = place_.on.now();
  if (raft().leader() == node_id::none || !point_.asks(now))
    return;
  raft().commit_index([this, now](std::optional<shard::log_index> index) {
    if (!index)
      return;
    point_.answered(now, *index);
    point_.applied(applied());
  });
  of_.schedule();
}

void raft_replica::end_lives() {
  if (!raft().leads() || (told_ != 0 && --told_ != 0))
    return;
  for (const auto next : of_.ended_)
    if (!actor_.state().is_over(shard::last_life(next))) {
      place_.on.outboxes().to_shard(shard_,
                                    shard::node_ended_command{next, {}});
      told_ = told_again;
    }
}

void raft_replica::change_members() {
  if (mover_.tick({.storing = of_.options_.voters,
                   .distant = of_.ranks_.distant(),
                   .move_rate = of_.options_.placement.move_rate,
                   .feed_confirmed = actor_.feed().confirmed(),
                   .hears =
                     [this](node_id node) {
                       return of_.hears(node)
                              && !of_.placer_.is_suspended(node);
                     },
                   .now = place_.on.now()}))
    of_.schedule();
}

void raft_replica::count_status() {
  of_.stir();
  const auto term = raft().term();
  const bool led = std::exchange(led_, is_leader());
  of_.counted_.elections += led_ && !led ? 1 : 0;
  if (const auto before = std::exchange(term_, term);
      before != 0 && term > before)
    of_.counted_.terms += term - before;
}

} // namespace troupe::cluster::members
