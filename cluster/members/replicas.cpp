#include "cluster/members/replicas.hpp"

#include "actors/shards/feed_consumer.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/proposal_pacer.hpp"
#include "base/gathered_wake_ups.hpp"
#include "cluster/members/placement_view.hpp"
#include "cluster/members/shard_member.hpp"
#include "shard/record_error.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::cluster::members {

using shard::node_id;

namespace {

constexpr std::chrono::milliseconds between_looks{450};
/// A follower answers ten times a second after an entry, such as a claim.
constexpr std::chrono::milliseconds silence{180};
/// Larger messages take the bulk channel, so that small ones never wait.
constexpr std::size_t small_letter_bytes = std::size_t{64} << 10;

std::uint64_t start_number_of(shard::node_life life) noexcept {
  return static_cast<std::uint32_t>(life) & ((1U << shard::life_bits) - 1);
}

} // namespace

replicas::replicas(actors::reactor& on, const replica_options& options,
                   post& out)
  : on_(on),
    options_(options),
    out_(out),
    engine_(static_cast<node_id>(shard::node_of(options.self)), on.now(),
            options.tick),
    members_(on.dials().shards),
    pace_(options.tick, options.election_ticks, on.now()),
    placement_(on.shared().records, on.dials().shards),
    ranks_(on.shared().records, engine_.self()) {}

std::unique_ptr<shard::replicated_log>
replicas::make_log(actors::log_parts&& parts) {
  const auto number = parts.shard;
  auto made = std::make_unique<shard_member>(*this, std::move(parts));
  members_.resize(std::max<std::size_t>(members_.size(), on_.dials().shards));
  placement_.set_shard_count(members_.size());
  members_[number] = made.get();
  if (number == shard::shared_records::shard
      && options_.node_timeout.count() != 0)
    watch_ = std::make_unique<life_watch>(on_, *made, options_.node_timeout);
  schedule();
  return made;
}

raft_replica* replicas::replica_of(std::uint16_t shard) const noexcept {
  const auto* found = member_of(shard);
  return found == nullptr ? nullptr : found->replica();
}

cluster::raft_log* replicas::raft(std::uint16_t shard) const noexcept {
  auto* found = replica_of(shard);
  return found == nullptr ? nullptr : &found->raft();
}

template <class F>
void replicas::for_each_replica(F&& f) const {
  for (const auto* x : members_)
    if (x != nullptr && x->replica() != nullptr)
      f(*x->replica());
}

life_watch* replicas::watch_of(std::uint16_t shard) const noexcept {
  return shard == shard::shared_records::shard ? watch_.get() : nullptr;
}

std::set<node_id> replicas::other_storing_nodes() const {
  std::set nodes(options_.voters.begin(), options_.voters.end());
  nodes.insert(options_.contacts.begin(), options_.contacts.end());
  nodes.erase(self());
  return nodes;
}

void replicas::send(node_id to, std::uint16_t channel, links::lane lane,
                    std::string bytes) {
  leaving_.push_back(
    {static_cast<links::node_id>(to), lane, channel, std::move(bytes)});
  schedule();
}

void replicas::send(node_id to, std::uint16_t channel,
                    std::span<const std::uint8_t> bytes) {
  send(to, channel,
       bytes.size() <= small_letter_bytes ? links::lane::consensus
                                          : links::lane::bulk,
       {reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

void replicas::send_append(node_id to, std::uint16_t channel,
                           std::span<const std::uint8_t> bytes,
                           raft_message_class is) {
  // Clients are answered through the feed, so none waits for a follower's
  // state.
  const bool serves_fleet = on_.pacer().serves_fleet(on_.now());
  if (is == raft_message_class::commit_notice && serves_fleet)
    return;
  std::string text{reinterpret_cast<const char*>(bytes.data()), bytes.size()};
  // Several shards share each follower's syncs anyway.
  const auto* only = on_.dials().shards == 1 ? replica_of(0) : nullptr;
  if (only != nullptr && only->has_voter(to)) {
    if (serves_fleet && is == raft_message_class::append
        && on_.pacer().is_processor_bound(0))
      return appends_.add({static_cast<links::node_id>(to),
                           links::lane::consensus, channel, std::move(text)},
                          on_.now());
    appends_.release(0, shard::never, leaving_); // Nothing overtakes them.
  }
  send(to, channel,
       is == raft_message_class::bulk_append ? links::lane::bulk
                                             : links::lane::consensus,
       std::move(text));
}

void replicas::release_appends() {
  const auto now = on_.now();
  if (appends_.kept_since() == shard::never)
    return;
  const auto interval = on_.pacer().batch_interval();
  const auto* log = raft(0);
  if (log == nullptr)
    return appends_.release(0, shard::never, leaving_);
  appends_.release(log->members().voters.size() / 2, now - interval, leaving_);
  // The timer is never moved, which would wake the reactor's thread.
  if (now >= appends_due_ && appends_.kept_since() != shard::never) {
    appends_due_ = appends_.kept_since() + interval;
    on_.post_at(appends_due_, [this] { schedule(); });
  }
}

void replicas::send_letters() {
  release_appends();
  if (!leaving_.empty())
    out_.send(leaving_);
  leaving_.clear();
}

// ---- from other threads ----------------------------------------------------

void replicas::receive(node_id from, std::uint16_t channel,
                       const base::shared_bytes& bytes, bool owed) {
  auto kept = bytes.kept();
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = received_.empty();
    received_.push_back({from, channel, std::move(kept), owed});
  }
  if (!first)
    return;
  // Waking the reactor costs more than a few small messages do.
  if (owed || on_.shared().options.world.drive)
    on_.post([this] { take_received(); });
  else
    on_.post_and_help([this] { take_received(); });
}

void replicas::link_came_up(node_id peer, links::lane in) {
  on_.post([this, peer, in] {
    refusing_.erase(static_cast<std::uint32_t>(peer));
    suspected_.erase(static_cast<std::uint32_t>(peer));
    for (auto* x : members_)
      if (x != nullptr)
        x->link_came_up(peer, in);
    schedule();
  });
}

void replicas::disk_lost(node_id peer) {
  on_.post([this, peer] {
    for_each_replica([peer](raft_replica& x) { x.replace_member(peer); });
  });
}

void replicas::connection_refused(node_id peer, bool elects) {
  on_.post([this, peer, elects] {
    refusing_.insert(static_cast<std::uint32_t>(peer));
    if (elects)
      suspected_.insert(static_cast<std::uint32_t>(peer));
    lose_peer(peer, elects);
  });
}

void replicas::process_ended(node_id peer) {
  on_.post([this, peer] {
    if (watch_)
      watch_->process_ended(peer);
    lose_peer(peer, true);
  });
}

void replicas::replicas_suspended(node_id peer) {
  on_.post([this, peer] {
    placer_.note_suspended(peer);
    lose_peer(peer, true);
  });
}

void replicas::incarnations_ended(shard::node_life before) {
  on_.post([this, before] {
    if (!watch_)
      return;
    watch_->ended(before);
    stir();
  });
}

void replicas::lack_leader(std::optional<lease::time_point> since) {
  on_.post([this, since] {
    if (watch_)
      watch_->lack_leader(since);
  });
}

void replicas::set_faulty_disks(std::vector<std::uint32_t> nodes) {
  on_.post([this, nodes = std::move(nodes)] { faulty_disks_ = nodes; });
}

replicas::figures replicas::look() const {
  const std::lock_guard lock(mutex_);
  return figures_;
}

void replicas::set_placement_options(const placement_options& options) {
  on_.post([this, options] {
    options_.placement.move_rate = options.move_rate;
    options_.placement.replace_after = options.replace_after;
    options_.placement.standby_replicas = options.standby_replicas;
    options_.placement.standby_log_bytes = options.standby_log_bytes;
  });
}

void replicas::set_learned(std::vector<shard::log_index> indexes) {
  on_.post([this, indexes = std::move(indexes)] { learned_ = indexes; });
}

void replicas::set_voters(std::vector<node_id> all) {
  on_.post([this, all = std::move(all)] { options_.voters = all; });
}

void replicas::set_contacts(std::vector<node_id> all) {
  on_.post([this, all = std::move(all)] { options_.contacts = all; });
}

void replicas::transfer(std::uint16_t shard, node_id to) {
  on_.post([this, shard, to] {
    auto* x = replica_of(shard);
    if (x == nullptr || !x->is_leader())
      return;
    ++counted_.transfers;
    x->raft().transfer(to);
    schedule();
  });
}

void replicas::defer_elections(bool defers) {
  on_.post([this, defers] {
    engine_.defer_elections(defers);
    schedule();
  });
}

// ---- on the reactor --------------------------------------------------------

/// Time that has passed at rest is no silence behind the heartbeats that come
/// now. After a pause of its own a leader counts the answers first.
void replicas::tick_before_letters() {
  const auto now = on_.now();
  if (!armed() || !pace_.rests(now) || pace_.was_paused(now))
    return;
  if (pace_.is_near(now))
    tick();
  else
    engine_.advance(now);
}

void replicas::lose_peer(node_id peer, bool elects) {
  stir();
  // Voters stand for election in turns. Ticks that piled up while this node was
  // idle must not count towards its turn, or all would stand at once.
  engine_.advance(on_.now());
  for_each_replica([&](raft_replica& x) {
    x.sender().lose(peer);
    if (elects && x.raft().leader() == peer)
      x.raft().leader_is_dead();
  });
  schedule();
}

void replicas::take_received() {
  std::vector<received> all;
  {
    const std::lock_guard lock(mutex_);
    std::swap(all, received_);
  }
  const bool was_scheduled = std::exchange(scheduled_, true);
  tick_before_letters();
  std::map<node_id, std::size_t> owed;
  for (const auto& x : all) {
    if (watch_)
      watch_->heard(x.from);
    heard_[static_cast<std::uint32_t>(x.from)] = on_.now();
    refusing_.erase(static_cast<std::uint32_t>(x.from));
    suspected_.erase(static_cast<std::uint32_t>(x.from));
    hand_on(x);
    if (x.owed)
      owed[x.from] += x.bytes.size();
  }
  for (const auto& [peer, bytes] : owed)
    out_.taken(static_cast<links::node_id>(peer), bytes);
  if (!was_scheduled)
    turn();
}

void replicas::hand_on(const received& x) {
  const auto shard = shard_in(x.channel);
  auto* to = member_of(shard);
  if (to == nullptr)
    return; // it has ended, or the peer has other shards
  if (kind_in(x.channel) == letter_kind::raft)
    appends_.note_reply(static_cast<links::node_id>(x.from));
  try {
    to->receive(x.from, kind_in(x.channel), x.bytes);
  } catch (const shard::record_error& e) {
    const auto text =
      "node " + std::to_string(static_cast<std::uint64_t>(x.from))
      + " sent a malformed message, which was dropped: " + e.what();
    on_.log({.level = actors::log_level::warning,
             .cause = "cluster.letter",
             .text = text});
  }
}

void replicas::schedule() {
  if (!std::exchange(scheduled_, true))
    on_.post([this] { turn(); });
}

void replicas::stir() {
  if (pace_.stir(on_.now()) && armed())
    on_.wheel().arm(*this, engine_.next_tick());
}

void replicas::run_engine() {
  // What shards do about the answer goes into the next round, up to a limit:
  // others have their turn in between.
  try {
    for (int rounds = 0; engine_.pending() && rounds < 4; ++rounds)
      engine_.turn();
  } catch (const cluster::raft_failure& e) {
    if (const auto* conflict = dynamic_cast<const cluster::raft_conflict*>(&e);
        conflict != nullptr && options_.on_conflict)
      options_.on_conflict(*conflict);
    if (!options_.on_failure)
      throw;
    options_.on_failure(e.what());
  }
}

void replicas::turn() {
  const base::gathered_wake_ups for_one_write;
  const auto now = on_.now();
  if (!pace_.rests(now))
    engine_.advance(now);
  run_engine();
  send_letters();
  scheduled_ = false;
  if (engine_.pending())
    schedule();
  if (!std::exchange(ticks_, true))
    tick();
}

void replicas::member_ended(std::uint16_t shard) {
  if (shard == shard::shared_records::shard)
    watch_.reset();
  members_[shard] = nullptr;
  if (std::all_of(members_.begin(), members_.end(),
                  [](const auto* x) { return x == nullptr; }))
    net::timing_wheel::disarm(*this); // the reactor is about to end
}

void replicas::note_figures() {
  figures now;
  for_each_replica([&](const raft_replica& x) {
    now.replicas.push_back(x.figures());
    const auto& all = x.raft().members();
    now.members.insert(all.voters.begin(), all.voters.end());
    now.voters.insert(all.voters.begin(), all.voters.end());
    now.members.insert(all.learners.begin(), all.learners.end());
  });
  counted_.outstanding = 0;
  for (const auto* x : members_)
    counted_.outstanding += x == nullptr ? 0 : x->outstanding();
  now.counters = counted_;
  note_starts(now);
  const std::lock_guard lock(mutex_);
  now.recovery_point = figures_.recovery_point;
  figures_ = std::move(now);
}

void replicas::note_recovery_point() {
  auto earliest = std::chrono::steady_clock::time_point::max();
  std::size_t shards = 0;
  std::size_t measured = 0;
  for (const auto* x : members_) {
    shards += x == nullptr ? 0 : 1;
    if (const auto* replica = x == nullptr ? nullptr : x->replica())
      if (const auto reached = replica->recovered_to()) {
        earliest = std::min(earliest, *reached);
        ++measured;
      }
  }
  std::optional<std::chrono::steady_clock::time_point> point;
  if (measured != 0 && measured == shards)
    point = earliest;
  site_planner_.confirm(point, shards);
  const std::lock_guard lock(mutex_);
  figures_.recovery_point = point;
}

void replicas::note_starts(figures& to) const {
  const auto* first = member_of(shard::shared_records::shard);
  if (first == nullptr)
    return;
  auto& actor = first->actor();
  to.starts_are_current = actor.has_replica()
                          && first->replica()->raft().leader() != node_id::none
                          && !first->replica()->raft().members().voters.empty();
  if (!to.starts_are_current && first->leader() != node_id::none
      && actor.consumer().has_proposed()) {
    to.starts_are_current = to.starts_may_lag = true;
    for (const auto life : actor.incarnations())
      to.starts[shard::node_of(life)] = start_number_of(shard::last_life(life));
    return;
  }
  // A node that was given up has not begun the life that comes next.
  for (const auto& x : actor.state().proposers())
    to.starts[shard::node_of(x.life)] =
      start_number_of(x.number == 0 ? shard::last_life(x.life) : x.life);
}

bool replicas::is_silent(shard::node_life owner) const {
  if (owner == options_.self)
    return false;
  const auto at = heard_.find(shard::node_of(owner));
  // At rest nobody was asked often enough.
  return at == heard_.end()
         || (on_.now() - at->second >= silence
             && pace_.awake_for(on_.now()) >= options_.tick);
}

bool replicas::hears(node_id leader) const {
  const auto at = heard_.find(static_cast<std::uint32_t>(leader));
  return leader == self()
         || (at != heard_.end() && !pace_.is_overdue(at->second, on_.now()));
}

void replicas::look_for_ended_lives() {
  const auto before = std::exchange(ended_, {});
  for (const auto& [key, x] : on_.shared().records.all(ended_prefix))
    if (const auto life = read_ended(x.value))
      ended_.push_back(*life);
  if (ended_ != before)
    for_each_replica([](raft_replica& x) { x.life_ended(); });
}

void replicas::count_joined_shards() {
  const auto& storing = options_.voters;
  const auto* current = storing.empty() ? nullptr : placement_.current();
  const auto hosts =
    sites_.exists() ? sites_.layout().active.size() : storing.size();
  std::size_t joined = 0;
  std::size_t complete = 0;
  for (std::size_t i = 0; i < members_.size(); ++i) {
    if (members_[i] == nullptr)
      continue;
    const auto* replica = members_[i]->replica();
    if (current != nullptr) {
      const auto* group =
        replica == nullptr ? nullptr : &replica->raft().members();
      const auto awaits = [&](bool founds) {
        return awaits_replica(current->shards[i], self(), hosts, group, founds);
      };
      joined += awaits(false) ? 0 : 1;
      complete += awaits(true) ? 0 : 1;
    } else if (replica != nullptr) {
      joined += replica->has_voter(self()) ? 1 : 0;
      complete += !storing.empty() && replica->has_voters(storing) ? 1 : 0;
    }
  }
  joined_ = joined;
  complete_ = complete;
}

void replicas::on_timer() { tick(); }

void replicas::tick() {
  const auto now = on_.now();
  bool may_rest = !on_.shared().cut_off.load(); // a lease ends on time
  look_for_ended_lives();
  placement_.refresh();
  sites_.refresh();
  if (ranks_.refresh())
    engine_.set_ranks(ranks_.ranks());
  auto avoided = faulty_disks_;
  avoided.insert(avoided.end(), refusing_.begin(), refusing_.end());
  for (auto* x : members_)
    if (x != nullptr) {
      x->tick(avoided);
      may_rest = may_rest && x->may_rest();
    }
  if (const auto* first = member_of(shard::shared_records::shard))
    placer_.tick(options_.placement, first->leads(),
                 {options_.voters, heard_, faulty_disks_});
  count_joined_shards();
  if (sites_.exists())
    note_recovery_point();
  if (now >= look_at_) {
    look_at_ = now + between_looks;
    note_figures();
  }
  if (watch_)
    watch_->tick();
  engine_.advance(now);
  if (engine_.pending())
    schedule();
  if (!may_rest)
    pace_.stir(now);
  pace_.ticked(now);
  on_.wheel().arm(*this, pace_.rests(now) ? pace_.next() : engine_.next_tick());
  // The core refuses to promote a learner that is behind, and with that every
  // entry that is proposed before its refusal is known.
  run_engine();
}

} // namespace troupe::cluster::members
