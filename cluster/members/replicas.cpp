#include "cluster/members/replicas.hpp"

#include "base/gathered_wake_ups.hpp"
#include "cluster/members/kept_entries.hpp"
#include "cluster/members/membership_planner.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/state_receiver.hpp"
#include "cluster/members/state_sender.hpp"
#include "shard/log/raft_records.hpp"
#include "shard/record_error.hpp"
#include "shard/state/row_codec.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::cluster::members {

using shard::node_id;

namespace {

std::string text_of(std::span<const std::uint8_t> x) {
  return {reinterpret_cast<const char*>(x.data()), x.size()};
}

bool contains(const std::vector<node_id>& all, node_id x) {
  return std::find(all.begin(), all.end(), x) != all.end();
}

/// The name of a node, or its number if the list of nodes lacks it.
std::string listed_name(const actors::record_board& records,
                        std::uint32_t number) {
  try {
    if (const auto record = records.find(node_list::key)) {
      const node_list list{record->value};
      if (const auto* entry = list.find(links::node_id{number}))
        return entry->who.name;
    }
  } catch (const std::invalid_argument&) {
    // `member` reports a list that cannot be read.
  }
  return std::to_string(number);
}

constexpr std::chrono::milliseconds between_looks{450};
/// A follower answers ten times a second after an entry, such as a claim.
constexpr std::chrono::milliseconds silence{180};
/// A shard is told again after so many ticks that a life is over.
constexpr unsigned told_again = 10;

/// Small letters must not wait for large ones, and share one write.
links::lane lane_for(std::span<const std::uint8_t> letter) {
  constexpr std::size_t small = std::size_t{64} << 10;
  return letter.size() <= small ? links::lane::consensus : links::lane::bulk;
}

/// Of the log of each shard, for members that are close behind: fresh memory
/// costs more than what a slow one reads from the disk.
constexpr std::size_t most_in_memory = std::size_t{2} << 20;

} // namespace

/// A shard's log, which has the engine run when there is something for it.
class replicas::log final : public shard::replicated_log {
public:
  log(replicas& of, actors::log_parts&& parts)
    : of_(of),
      shard_(parts.shard),
      actor_(*parts.on.shared().shard_actors[shard_]),
      place_{.shard = shard_,
             .on = parts.on,
             .disk = actor_.disk(),
             .send =
               [this](node_id to, letter_kind kind, const std::string& bytes) {
                 send(to, kind, links::lane::bulk,
                      {reinterpret_cast<const std::uint8_t*>(bytes.data()),
                       bytes.size()});
               },
             .schedule = [this] { of_.schedule(); },
             .counted = of.counted_,
             .part_bytes = of.options_.state_part_bytes},
      log_(of.options_.self, options(parts), of.engine_, parts.store,
           parts.times, callbacks(parts)),
      sender_(place_, log_.raft(), of.states_),
      receiver_(place_, log_, actor_, of.options_.state_memory_bytes),
      kept_(place_, log_.raft(), of.options_.kept_bytes),
      planner_(of.self()) {
    of_.logs_[shard_] = this;
    if (shard_ == shard::shared_records::shard
        && of_.options_.node_timeout.count() != 0)
      of_.watch_ = std::make_unique<life_watch>(place_.on, log_.raft(),
                                                of_.options_.node_timeout);
    committed_ = std::max(committed_, parts.applied);
    actor_.trim_by([this](shard::log_index up_to) { kept_.stored(up_to); });
    actor_.name_nodes_by([node = &parts.on.shared()](std::uint32_t number) {
      return listed_name(node->records, number);
    });
    actor_.feed().connect(
      of_.options_.feed_bytes, [this](actors::feed_packet&& packet) {
        of_.letters_.push_back(
          {links::node_id{packet.to},
           packet.is_bulk ? links::lane::bulk : links::lane::consensus,
           channel_of(packet.is_request ? letter_kind::feed_request
                                        : letter_kind::feed_frame,
                      shard_),
           std::move(packet.bytes)});
        of_.schedule();
      });
    of_.schedule();
  }
  ~log() override {
    if (shard_ == shard::shared_records::shard)
      of_.watch_.reset();
    of_.logs_[shard_] = nullptr;
    of_.log_ended();
  }
  log(const log&) = delete;
  log& operator=(const log&) = delete;

  bool leads() const noexcept override { return log_.leads(); }
  shard::log_index propose(shard::entry_ptr entry) override {
    of_.stir();
    of_.schedule();
    return log_.propose(std::move(entry));
  }
  void settle(bool counted) noexcept override { log_.settle(counted); }
  std::size_t outstanding() const noexcept override {
    return log_.outstanding();
  }
  std::size_t take_size() noexcept override {
    const auto size = log_.take_size();
    kept_.committed(size);
    return size;
  }
  void appended(shard::log_index index) override {
    log_.appended(index);
    of_.stir();
    of_.schedule();
  }
  void read_index(const read_done& done) override {
    log_.raft().read_index(done);
    of_.stir();
    of_.schedule();
  }
  cluster::member_log& its() noexcept { return log_; }
  actors::shard_feed& feed() noexcept { return actor_.feed(); }
  state_sender& sender() noexcept { return sender_; }
  state_receiver& receiver() noexcept { return receiver_; }
  void replace_member(node_id x) noexcept { planner_.replace(x); }
  bool has_voters(const std::vector<node_id>& all) {
    const auto& now = log_.raft().members().voters;
    return std::all_of(all.begin(), all.end(),
                       [&](node_id x) { return contains(now, x); });
  }
  replica_figures figures() const {
    const auto& from = log_.raft();
    const auto& all = from.members();
    replica_figures made;
    made.shard = shard_;
    made.leads = from.role() == cluster::raft_role::leader;
    made.votes = contains(
      all.voters, static_cast<node_id>(shard::node_of(of_.options_.self)));
    made.voters = static_cast<std::uint16_t>(all.voters.size());
    made.leader = static_cast<links::node_id>(from.leader());
    made.term = from.term();
    made.applied = std::max(committed_, from.trimmed());
    return made;
  }
  void life_ended() noexcept { kept_.life_ended(log_.raft().last_index()); }
  /// Whether nothing but heartbeats waits for its ticks.
  bool may_rest() const {
    const auto& all = log_.raft().members();
    return of_.hears(log_.raft().leader()) && outstanding() == 0
           && !planner_.is_removing() && all.learners.empty()
           && all.voters.size() == of_.options_.voters.size();
  }
  /// @param avoided  the nodes that shared subscriptions should avoid.
  void tick(const std::vector<std::uint32_t>& avoided) {
    log_.retry();
    actor_.feed().tick();
    actor_.mark_slow_nodes(avoided);
    change_members();
    end_lives();
    actor_.serve_without([this](shard::node_life owner) {
      of_.stir();
      return of_.is_silent(owner);
    });
    actor_.settle_ended_lives();
    actor_.retry_outbox();
    sender_.tick();
    receiver_.tick();
    kept_.tick();
  }

private:
  /// Tells the shard of lives that are over, where it is led and does not know.
  void end_lives() {
    if (!log_.leads() || (told_ != 0 && --told_ != 0))
      return;
    for (const auto next : of_.ended_)
      if (!actor_.state().is_over(shard::last_life(next))) {
        place_.on.outboxes().to_shard(shard_,
                                      shard::node_ended_command{next, {}});
        told_ = told_again;
      }
  }
  /// Carries out the planner's next step, if this node leads the shard.
  void change_members() {
    if (!log_.leads())
      return planner_.reset();
    const auto step = planner_.next(log_.raft().members(), of_.options_.voters);
    if (const auto* change = std::get_if<shard::member_change>(&step))
      log_.raft().change(*change);
    else if (const auto* successor =
               std::get_if<membership_planner::transfer_leadership>(&step))
      log_.raft().transfer(successor->to);
    else
      return;
    of_.schedule();
  }
  cluster::raft_options options(const actors::log_parts& parts) const {
    cluster::raft_options made;
    made.shard = parts.shard;
    if (const auto start = place_.disk.state().get(
          static_cast<std::uint8_t>(shard::row_family::applied),
          shard::start_key(parts.shard)))
      made.start = shard::decode_log_start(
        {reinterpret_cast<const std::uint8_t*>(start->data()), start->size()});
    else if (!of_.options_.joins)
      made.start.members.voters = of_.options_.voters;
    made.kept_bytes = std::min(most_in_memory, of_.options_.kept_bytes);
    made.applied = parts.applied;
    made.election_ticks = of_.options_.election_ticks;
    return made;
  }
  cluster::member_callbacks callbacks(actors::log_parts& parts) {
    cluster::member_callbacks made;
    made.committed = [this, take = std::move(parts.committed)](
                       shard::log_index index, const shard::entry_ptr& entry) {
      committed_ = index;
      of_.stir();
      take(index, entry);
    };
    made.now = std::move(parts.now);
    made.send = [this](node_id to, std::span<const std::uint8_t> bytes) {
      send(to, letter_kind::raft, lane_for(bytes), bytes);
    };
    made.hand_over = [this](node_id to, std::span<const std::uint8_t> bytes) {
      send(to, letter_kind::proposal, lane_for(bytes), bytes);
    };
    made.fetch = [this](shard::log_index from, shard::log_index to) {
      of_.stir();
      kept_.fetch(from, to);
    };
    made.send_state = [this](node_id to, shard::log_index index,
                             std::uint64_t) {
      // A quiet shard is not written for a change of members, and a node that
      // lost its disk takes no state in which it votes.
      actor_.flush();
      sender_.begin(to, index);
    };
    made.blank = [this](node_id x) { replace_member(x); };
    made.status_changed = [this] {
      count_status();
      actor_.feed().follow(static_cast<std::uint32_t>(log_.raft().leader()),
                           log_.raft().term());
    };
    return made;
  }
  void count_status() {
    of_.stir();
    const auto term = log_.raft().term();
    const bool led =
      std::exchange(led_, log_.raft().role() == cluster::raft_role::leader);
    of_.counted_.elections += led_ && !led ? 1 : 0;
    if (const auto before = std::exchange(term_, term);
        before != 0 && term > before)
      of_.counted_.terms += term - before;
  }
  void send(node_id to, letter_kind kind, links::lane by,
            std::span<const std::uint8_t> bytes) {
    of_.letters_.push_back({static_cast<links::node_id>(to), by,
                            channel_of(kind, shard_), text_of(bytes)});
    of_.schedule();
  }

  replicas& of_;
  std::uint16_t shard_;
  actors::shard_actor& actor_;
  shard_place place_;
  cluster::member_log log_;
  state_sender sender_;
  state_receiver receiver_;
  kept_entries kept_;
  membership_planner planner_;
  shard::log_index committed_ = 0; ///< the last entry that the shard got
  std::uint64_t term_ = 0; ///< as of the last change of status, like `led_`
  bool led_ = false;
  unsigned told_ = 0; ///< ticks until it may be told again
};

replicas::replicas(actors::reactor& on, const replica_options& options,
                   post& out)
  : on_(on),
    options_(options),
    out_(out),
    engine_(static_cast<node_id>(shard::node_of(options.self)), on.now(),
            options.tick),
    logs_(on.dials().shards),
    pace_(options.tick, options.election_ticks, on.now()) {}

std::unique_ptr<shard::replicated_log>
replicas::make_log(actors::log_parts&& parts) {
  return std::make_unique<log>(*this, std::move(parts));
}

cluster::raft_log* replicas::raft(std::uint16_t shard) noexcept {
  return shard >= logs_.size() || logs_[shard] == nullptr
           ? nullptr
           : &logs_[shard]->its().raft();
}

// ---- from other threads ----------------------------------------------------

void replicas::receive(node_id from, std::uint16_t channel,
                       protocol::bytes_view bytes, bool owed) {
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = received_.empty();
    received_.push_back({from, channel, {bytes.begin(), bytes.end()}, owed});
  }
  if (first)
    on_.post([this] { take_received(); });
}

void replicas::link_came_up(node_id peer, links::lane in) {
  on_.post([this, peer, in] {
    refusing_.erase(static_cast<std::uint32_t>(peer));
    for (auto* x : logs_)
      if (x != nullptr) {
        if (in == links::lane::bulk)
          x->sender().lose(peer);
        if (x->its().raft().leader() == peer)
          x->its().hand_over_again();
        x->feed().link_came_up(static_cast<std::uint32_t>(peer));
      }
    schedule();
  });
}

void replicas::disk_lost(node_id peer) {
  on_.post([this, peer] {
    for (auto* x : logs_)
      if (x != nullptr)
        x->replace_member(peer);
  });
}

void replicas::connection_refused(node_id peer, bool elects) {
  on_.post([this, peer, elects] {
    refusing_.insert(static_cast<std::uint32_t>(peer));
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

void replicas::incarnations_ended(shard::node_life before) {
  on_.post([this, before] {
    if (!watch_)
      return;
    watch_->ended(before);
    stir();
  });
}

void replicas::set_faulty_disks(std::vector<std::uint32_t> nodes) {
  on_.post([this, nodes = std::move(nodes)] { faulty_disks_ = nodes; });
}

replicas::figures replicas::look() const {
  const std::lock_guard lock(mutex_);
  return figures_;
}

void replicas::set_voters(std::vector<node_id> all) {
  on_.post([this, all = std::move(all)] { options_.voters = all; });
}

void replicas::transfer(std::uint16_t shard, node_id to) {
  on_.post([this, shard, to] {
    auto* x = logs_[shard];
    if (x == nullptr || x->its().raft().role() != cluster::raft_role::leader)
      return;
    ++counted_.transfers;
    x->its().raft().transfer(to);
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
  for (auto* x : logs_)
    if (x != nullptr) {
      x->sender().lose(peer);
      if (elects && x->its().raft().leader() == peer)
        x->its().raft().leader_is_dead();
    }
  schedule();
}

void replicas::take_received() {
  std::vector<received> all;
  {
    const std::lock_guard lock(mutex_);
    std::swap(all, received_);
  }
  tick_before_letters();
  std::map<node_id, std::size_t> owed;
  for (const auto& x : all) {
    if (watch_)
      watch_->heard(x.from);
    heard_[static_cast<std::uint32_t>(x.from)] = on_.now();
    refusing_.erase(static_cast<std::uint32_t>(x.from));
    hand_on(x);
    if (x.owed)
      owed[x.from] += x.bytes.size();
  }
  for (const auto& [peer, bytes] : owed)
    out_.taken(static_cast<links::node_id>(peer), bytes);
  schedule();
}

void replicas::hand_on(const received& x) {
  const auto shard = shard_in(x.channel);
  auto* to = shard < logs_.size() ? logs_[shard] : nullptr;
  if (to == nullptr)
    return; // it has ended, or the peer has other shards
  try {
    if (kind_in(x.channel) == letter_kind::raft)
      to->its().raft().step(x.bytes);
    else if (kind_in(x.channel) == letter_kind::proposal)
      to->its().take(x.bytes);
    else if (kind_in(x.channel) == letter_kind::state)
      to->receiver().take(x.from, decode_part(x.bytes));
    else if (kind_in(x.channel) == letter_kind::answer)
      to->sender().take(x.from, decode_answer(x.bytes));
    else if (kind_in(x.channel) == letter_kind::feed_request)
      to->feed().receive_request(static_cast<std::uint32_t>(x.from), x.bytes);
    else if (kind_in(x.channel) == letter_kind::feed_frame)
      to->feed().receive_frame(x.bytes);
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
  if (!letters_.empty())
    out_.send(letters_);
  letters_.clear();
  scheduled_ = false;
  if (engine_.pending())
    schedule();
  if (!std::exchange(ticks_, true))
    tick();
}

void replicas::log_ended() {
  if (std::all_of(logs_.begin(), logs_.end(),
                  [](const auto* x) { return x == nullptr; }))
    net::timing_wheel::disarm(*this); // the reactor is about to end
}

void replicas::note_figures() {
  figures now;
  counted_.outstanding = 0;
  for (auto* x : logs_)
    if (x != nullptr) {
      now.replicas.push_back(x->figures());
      const auto& all = x->its().raft().members();
      now.members.insert(all.voters.begin(), all.voters.end());
      now.members.insert(all.learners.begin(), all.learners.end());
      counted_.outstanding += x->outstanding();
    }
  now.counters = counted_;
  if (logs_[shard::shared_records::shard] != nullptr)
    for (const auto& x : on_.shared()
                           .shard_actors[shard::shared_records::shard]
                           ->state()
                           .proposers()) {
      // A node that was given up has not begun the life that comes next.
      const auto last = x.number == 0 ? shard::last_life(x.life) : x.life;
      now.starts[shard::node_of(last)] =
        static_cast<std::uint32_t>(last) & ((1U << shard::life_bits) - 1);
    }
  const std::lock_guard lock(mutex_);
  figures_ = std::move(now);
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
    for (auto* x : logs_)
      if (x != nullptr)
        x->life_ended();
}

void replicas::on_timer() { tick(); }

void replicas::tick() {
  const auto now = on_.now();
  const std::vector own{self()};
  std::size_t joined = 0;
  std::size_t complete = 0;
  bool may_rest = !on_.shared().cut_off.load(); // a lease ends on time
  look_for_ended_lives();
  auto avoided = faulty_disks_;
  avoided.insert(avoided.end(), refusing_.begin(), refusing_.end());
  for (auto* x : logs_)
    if (x != nullptr) {
      x->tick(avoided);
      may_rest = may_rest && x->may_rest();
      joined += x->has_voters(own) ? 1 : 0;
      complete +=
        !options_.voters.empty() && x->has_voters(options_.voters) ? 1 : 0;
    }
  joined_ = joined;
  complete_ = complete;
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
}

} // namespace troupe::cluster::members
