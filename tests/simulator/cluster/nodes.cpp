#include "tests/simulator/cluster/nodes.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/backup/backup_cut.hpp"
#include "actors/shards/feed_consumer.hpp"
#include "actors/shards/shard_actor.hpp"
#include "cluster/members/cluster_clock.hpp"
#include "cluster/members/life_watch.hpp"
#include "shard/log_codec.hpp"
#include "shard/state/checksum_scan.hpp"
#include "tests/simulator/cluster/early_log.hpp"
#include "tests/simulator/stored_rows.hpp"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <variant>

namespace troupe::simulator {

using actors::node_storage;
using shard::node_id;
using test::text;
using unsynced = nodes_shape::unsynced;

namespace {

constexpr node_id id_of(std::uint32_t node) noexcept {
  return static_cast<node_id>(node + 1);
}

bool releases_a_stored_session(const shard::command& command) {
  const auto* release = std::get_if<shard::release_command>(&command);
  return release != nullptr && release->record != nullptr;
}

bool has_rows(const storage::state_store& state, std::uint16_t shard) {
  const std::string prefix{'\0', static_cast<char>(shard)};
  bool found = false;
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i)
    state.scan(static_cast<std::uint8_t>(i), prefix,
               [&](std::string_view, std::string_view) {
                 found = true;
                 return false;
               });
  return found;
}

} // namespace

// ---- a member --------------------------------------------------------------

nodes::member::member(nodes& in, std::uint32_t which) : all(in), number(which) {
  if (in.shape_.clocks_differ) {
    if (!in.shape_.agree_on_time)
      wall_ahead = std::chrono::minutes{in.random_() % 180};
    else
      wall_ahead = std::chrono::milliseconds{in.random_() % 200};
    fast = static_cast<std::int64_t>(in.random_() % 1'000) - 500; // NTP's limit
  }
  on = std::make_unique<machine>(shape(), in.random_);
}

void nodes::member::send(std::vector<cluster::links::letter>& letters) {
  if (gate != nullptr)
    gate->filter(letters);
  if (has_fault(unsynced::applied))
    std::move(letters.begin(), letters.end(), std::back_inserter(unsent));
  else
    all.network_.send(number, letters);
}

machine_shape nodes::member::shape() {
  machine_shape made;
  made.reactors = 1 + all.random_() % 2;
  made.shards = all.shape_.shards;
  made.wall_ahead = wall_ahead;
  made.short_queues = all.shape_.short_queues;
  made.hashes_topics = all.shape_.hashes_topics;
  made.on_dead_letter = all.shape_.on_dead_letter;
  made.broken.tells_before_it_writes = has_fault(unsynced::reported);
  made.configures = [this](actors::node_options& x) { configure(x); };
  made.next_life = [this] {
    return life = shard::life_of(number + 1, ++starts);
  };
  made.make_log = [this](actors::log_parts&& parts) {
    return make_log(std::move(parts));
  };
  return made;
}

/// Only of `l/#` enough is kept for these limits.
void nodes::member::configure(actors::node_options& made) {
  made.on_given_up = [this] { given_up = true; };
  made.is_edge = all.is_edge(number);
  made.device_limits.request_count = 0; // Requests take no simulated time.
  made.world.drive = [this, own = std::move(made.world.drive)] {
    return all.meanwhile_ != nullptr ? (*all.meanwhile_)() : own();
  };
  if (all.shape_.access)
    made.access = all.shape_.access;
  if (all.shape_.agree_on_time && made.world.make_log)
    made.world.agree_on_time = [this](const shard::clock_at_start& own) {
      const auto time = all.cluster_time(own);
      time_offset_ms = time - on->elapsed().count();
      return time;
    };
  if (number % 2 == 0) // Its entries follow each other however long they take.
    made.actors.batch_interval = {};
  if (!all.shape_.settings_differ)
    return;
  made.storage->sweep_interval = 1s;
  if (number == 0 && !all.is_upgraded_) // as in the middle of a rolling upgrade
    made.max_version = all.shape_.version;
  if (number == 0)
    made.mqtt.retainer_max_payload_size = 100;
  else if (number == 1)
    made.mqtt.stored_bytes_max = 20'000;
  else
    made.mqtt.delayed_max_messages = 1'000;
}

void nodes::member::let_pass(std::chrono::milliseconds time) {
  left += time.count() * fast; // a thousandth of a microsecond each
  const auto more = left / 1'000'000;
  left -= more * 1'000'000;
  on->let_pass(std::max(0ms, time + std::chrono::milliseconds{more}));
}

std::unique_ptr<shard::replicated_log>
nodes::member::make_log(actors::log_parts&& parts) {
  auto& its = replicas[&parts.on];
  if (its == nullptr) {
    cluster::members::replica_options how;
    how.self = life;
    if (all.shape_.cluster)
      test::configure_member(how, all.layout_, number + 1);
    else
      how.voters = {id_of(0), id_of(1), id_of(2)};
    how.placement.replace_after = replace_after;
    if (all.shape_.short_logs) { // a standby node also needs snapshots
      const std::size_t parts_of_budget = std::max(shards, all.shape_.shards);
      how.kept_bytes = parts_of_budget * all.kept_bytes_ / 4;
      how.placement.standby_log_bytes = 4 * parts_of_budget * all.kept_bytes_;
      how.feed_bytes = 2 * parts_of_budget * all.kept_bytes_;
    }
    how.state_part_bytes = 4'000;
    how.node_timeout = all.shape_.node_timeout;
    how.on_failure = [this](std::string_view what) {
      if (!crashing) // a destructor may be crashing it after the first failure
        throw std::runtime_error("Raft ends the node: " + std::string{what});
    };
    if (const auto list =
          parts.on.shared().records.find(cluster::members::node_list::key);
        list && parts.inherited)
      for (const auto& x : cluster::members::node_list{list->value}.members())
        how.voters.push_back(static_cast<node_id>(x.number));
    its = std::make_unique<cluster::members::replicas>(parts.on, how, *this);
  }
  if (all.shape_.cluster && !parts.inherited
      && parts.shard + 1U == parts.on.dials().shards) {
    test::follow_member_list(parts.on.shared(), replicas);
    actors::backup_cut::follow_pauses(parts.on.shared());
  }
  const bool acts_early = all.shape_.acts_early != nodes_shape::early::none
                          && number < all.shape_.faulty_nodes;
  parts.committed = [this, shard = parts.shard, &times = parts.times,
                     acts_early, by = its.get(),
                     next = std::move(parts.committed)](
                      shard::log_index index, const shard::entry_ptr& entry) {
    if (!crashing && !fenced.is_outdated) {
      // What begins a term is no entry of anybody's, and has no time.
      const bool empty =
        entry->from == shard::node_life::alone && entry->commands.empty();
      committed[shard] = index;
      if (gate != nullptr)
        all.commits_.committed(shard, index, all.elapsed_);
      all.agreed_.applied(id_of(number), shard, index,
                          empty ? "" : shard::encode_entry(*entry, times));
      if (!acts_early) // else Raft does not know the entry's term yet
        count_situations(shard, index, *entry, *by->raft(shard));
    }
    next(index, entry);
  };
  if (!acts_early)
    return its->make_log(std::move(parts));
  auto made = std::make_unique<early_log>(
    parts.shard, parts.store, parts.times, parts.applied,
    std::move(parts.committed), [this, by = its.get(), shard = parts.shard] {
      return all.shape_.acts_early == nodes_shape::early::everybody
             || by->raft(shard)->role() == cluster::raft_role::leader;
    });
  parts.committed = [to = made.get()](shard::log_index index,
                                      const shard::entry_ptr& entry) {
    to->commit(index, entry);
  };
  made->begin(its->make_log(std::move(parts)));
  return made;
}

void nodes::member::process_ended() {
  held = crashing = listens = false;
  time_offset_ms.reset();
  links_stalled_until = {};
  replicas.clear();
  gate.reset();
  stalled_until.clear();
  unsent.clear();
  reported = {};
  committed = {};
}

cluster::raft_log* nodes::member::raft(std::uint16_t shard) const {
  for (const auto& its : replicas)
    if (auto* found = its.second->raft(shard))
      return found;
  return nullptr;
}

bool nodes::member::has_replica(std::uint16_t shard) const {
  return on->node().shared().shard_actors[shard]->has_replica();
}

bool nodes::member::has_all_shards() const {
  return on->up() && !on->node().shared().layout.is_splitting()
         && on->node().shared().shard_actors.size() == all.shards_;
}

void nodes::member::add_counters(counter_sums& sums) const {
  for (const auto& reactor : on->node().shared().reactors)
    for (const auto& counter : actors::counter_descriptions)
      if (const auto value = (reactor->numbers().*counter.member).load())
        sums[std::string{counter.dotted}] += value;
}

std::uint64_t nodes::member::feed_gaps() const {
  std::uint64_t sum = 0;
  if (on->up())
    for (const auto& reactor : on->node().shared().reactors)
      sum += reactor->numbers().feed_gaps.load();
  return sum;
}

bool nodes::member::has_fault(unsynced fault) const {
  return all.shape_.before_sync == fault && number < all.shape_.faulty_nodes;
}

bool nodes::member::stalls(node_storage::work which) const {
  const auto found = stalled_until.find(which);
  return found != stalled_until.end() && all.elapsed_ < found->second;
}

void nodes::member::report_unsynced_writes() {
  for (auto& [reactor, its] : replicas)
    for (std::uint16_t shard = 0; shard < all.shards_; ++shard) {
      auto* log = its->raft(shard);
      if (log == nullptr)
        continue;
      // A report schedules a turn, so a node that repeats it is never idle.
      const position now{log->term(), log->last_index()};
      if (std::exchange(reported[shard], now) == now)
        continue;
      reactor->adopt_this_thread();
      auto& actor = *on->node().shared().shard_actors[shard];
      log->written(storage::log_ticket::all);
      actor.appended(log->last_index());
      if (has_fault(unsynced::applied)) { // the state outruns the log
        actor.flush();
        actor.disk().state().sync_soon();
      }
    }
}

void nodes::member::count_situations(std::uint16_t shard,
                                     shard::log_index index,
                                     const shard::log_entry& entry,
                                     const cluster::raft_log& log) {
  auto& counts = all.situations_;
  const auto term = log.at(index).term;
  if (const auto seen = all.uncommitted_[shard].extract(index))
    counts.replaced += seen.mapped() != term ? 1 : 0;
  if (entry.from != shard::node_life::alone
      && shard::node_of(entry.from) != shard::node_of(life))
    ++counts.foreign;
  if (entry.from != life || !log.leads() || term != log.term())
    return;
  const position now{term, entry.number};
  if (std::exchange(own_committed[shard], now) == now
      && std::any_of(entry.commands.begin(), entry.commands.end(),
                     releases_a_stored_session))
    ++counts.repeated_releases;
}

// ---- lives -----------------------------------------------------------------

nodes::nodes(random_source& random, const nodes_shape& shape)
  : random_(random),
    shape_(shape),
    layout_(shape.cluster.value_or(test::cluster_shape{})),
    target_version_(shape.version),
    kept_bytes_(shape.short_logs
                  ? 5'000 + random() % 50'000
                  : cluster::members::replica_options{}.kept_bytes),
    agreed_(shards_max, [this](const std::string& what) { found_wrong(what); }),
    network_(random, *this, size()) {
  cluster::raft_engine::seed(random_());
  for (std::uint32_t i = 0; i < size(); ++i) {
    auto& made = *members_.emplace_back(std::make_unique<member>(*this, i));
    made.is_wanted = made.is_listed = i < layout_.storing;
    if (is_edge(i))
      network_.make_edge(i);
  }
  if (shape.cluster)
    found();
}

nodes::~nodes() {
  for (std::uint32_t i = 0; i < size(); ++i)
    if (up(i))
      crash(i, false);
}

void nodes::start(std::uint32_t node) {
  network_.node_starts(node);
  auto& x = *members_[node];
  x.given_up = false;
  if (!layout_.sites.empty())
    x.gate = std::make_unique<fence>(layout_, node + 1, x.fenced, x);
  x.on->start();
  if (x.gate != nullptr)
    x.gate->node_runs(x.on->node().shared());
}

std::int64_t nodes::cluster_time(const shard::clock_at_start& own) {
  std::vector<shard::clock_at_start> clocks;
  for (const auto& x : members_) {
    if (x->time_offset_ms)
      return *x->time_offset_ms + x->on->elapsed().count();
    if (x->is_listed)
      clocks.push_back({x->on->wall_ms(), own.greatest, own.jump_max});
  }
  ++cold_starts_;
  const auto time = cluster::members::majority_time(clocks, clocks.size());
  if (!time)
    throw std::runtime_error("one wrong clock keeps the cluster from starting");
  return *time;
}

void nodes::set_wrong_clock(std::uint32_t node,
                            std::chrono::milliseconds error) {
  for (auto& x : members_)
    x->on->set_wall_ahead(x->wall_ahead + (x->number == node ? error : 0ms));
}

void nodes::crash(std::uint32_t node, bool refuses) {
  members_[node]->add_counters(counted_);
  ended_gaps_ += members_[node]->feed_gaps();
  network_.node_ends(node, refuses);
  members_[node]->crashing = true;
  members_[node]->on->crash();
  members_[node]->process_ended();
  if (refuses && is_edge(node)) // nobody dials it, but its links are closed
    suspect(node);
}

void nodes::stop(std::uint32_t node) {
  members_[node]->add_counters(counted_);
  ended_gaps_ += members_[node]->feed_gaps();
  members_[node]->on->stop();
  network_.node_ends(node, true);
  members_[node]->process_ended();
}

void nodes::hold(std::uint32_t node, bool held) {
  members_[node]->held = held;
  members_[node]->on->freeze_clock(false);
  network_.hold(node, held);
}

void nodes::freeze(std::uint32_t node) {
  hold(node, true);
  members_[node]->on->freeze_clock(true);
}

bool nodes::is_declared_dead(std::uint32_t node) const {
  return std::any_of(members_.begin(), members_.end(), [&](const auto& x) {
    if (!x->on->up())
      return false;
    const auto first = cluster::members::first_live_incarnation(
      x->on->node().shared().records, node + 1);
    return first && shard::is_before(members_[node]->life, *first);
  });
}

void nodes::stall(std::uint32_t node, node_storage::work which,
                  std::chrono::milliseconds time) {
  members_[node]->stalled_until[which] = elapsed_ + time;
}

void nodes::stall_links(std::uint32_t node, std::chrono::milliseconds time) {
  members_[node]->links_stalled_until = elapsed_ + time;
  network_.hold(node, true);
}

void nodes::end_stalls() {
  for (auto& x : members_) {
    x->links_stalled_until = {};
    x->on->end_stalls();
    x->stalled_until.clear();
    x->on->keep_power();
  }
}

void nodes::damage(std::uint32_t node) {
  const auto name = random_() % 2 == 0 ? "log.db" : "state.db";
  std::ofstream{members_[node]->on->directory() / name / "CURRENT"}
    << "MANIFEST-0000\x01";
}

void nodes::wipe(std::uint32_t node) {
  auto& x = *members_[node];
  x.wall_ahead += x.on->elapsed();
  x.on = std::make_unique<machine>(x.shape(), random_);
  x.fenced = {};
  network_.forget_cluster(node);
}

void nodes::replace_disk(std::uint32_t node) {
  wipe(node);
  if (is_edge(node))
    return;
  voters_.disk_lost(node);
  for (auto& other : members_)
    for (auto& [on, its] : other->replicas)
      its->disk_lost(id_of(node));
}

// ---- work ------------------------------------------------------------------

bool nodes::turn(std::uint32_t node, std::size_t reactor) {
  auto& x = *members_[node];
  const bool worked = x.on->turn(reactor);
  if (x.has_fault(unsynced::replied) || x.has_fault(unsynced::applied))
    x.report_unsynced_writes();
  return worked;
}

bool nodes::step(std::uint32_t node, node_storage::work which) {
  auto& x = *members_[node];
  if (x.stalls(which) || x.on->has_failed())
    return false;
  // A state that is ahead of its log would be noticed before any early reply.
  if (x.has_fault(unsynced::replied) && x.stalls(node_storage::work::log))
    return false;
  const bool worked = x.on->step(which);
  if (which != node_storage::work::log || x.unsent.empty()
      || x.on->has_failed())
    return worked;
  network_.send(node, x.unsent);
  x.unsent.clear();
  return true;
}

bool nodes::work() {
  bool worked = network_.carry(true);
  for (auto& x : members_) {
    if (!runs(x->number))
      continue;
    for (std::size_t i = 0; i < x->on->reactors(); ++i)
      worked |= turn(x->number, i);
    for (const auto which : node_storage::all_work)
      worked |= step(x->number, which);
  }
  return worked;
}

void nodes::run_blocking(const std::function<void()>& call,
                         const std::function<bool()>& meanwhile) {
  meanwhile_ = &meanwhile;
  try {
    call();
  } catch (...) {
    meanwhile_ = nullptr;
    throw;
  }
  meanwhile_ = nullptr;
}

void nodes::pass(std::chrono::milliseconds most) {
  most = std::min<std::chrono::milliseconds>(most, 50ms); // links have timers
  for (const auto& x : members_)
    if (runs(x->number))
      most = std::min(most, x->on->until_timer(most));
  elapsed_ += most;
  for (auto& x : members_) {
    x->let_pass(most);
    network_.hold(x->number, x->held || elapsed_ < x->links_stalled_until);
  }
  network_.tick(elapsed_);
  maintain();
}

void nodes::campaign(std::uint32_t node, std::uint16_t shard) {
  for (auto& [on, its] : members_[node]->replicas)
    if (auto* x = its->raft(shard); x != nullptr) {
      on->adopt_this_thread();
      x->campaign();
    }
}

void nodes::suspect(std::uint32_t node) {
  for (std::uint32_t i = 0; i < size(); ++i)
    if (i != node)
      on_process_ended(i, node);
}

void nodes::hand_over(std::uint32_t node, std::uint16_t shard) {
  for (auto& x : members_)
    for (auto& [on, its] : x->replicas)
      its->transfer(shard, id_of(node));
}

bool nodes::leads(std::uint32_t node, std::uint16_t shard) const {
  return members_[node]->is_current() && members_[node]->raft(shard) != nullptr
         && members_[node]
              ->on->node()
              .shared()
              .shard_actors[shard]
              ->is_led_here();
}

std::optional<std::uint32_t> nodes::leader(std::uint16_t shard) const {
  std::optional<std::uint32_t> found;
  for (std::uint32_t i = 0; i < size(); ++i)
    if (runs(i) && leads(i, shard)
        && (!found
            || members_[i]->raft(shard)->term()
                 > members_[*found]->raft(shard)->term()))
      found = i;
  return found;
}

void nodes::on_letter(std::uint32_t at, std::uint32_t from,
                      std::uint16_t channel, cluster::links::bytes_view bytes) {
  if (const auto& gate = members_[at]->gate;
      gate != nullptr && gate->takes(channel, bytes))
    return;
  for (auto& [on, its] : members_[at]->replicas)
    its->receive(id_of(from), channel, bytes);
}

void nodes::on_link_up(std::uint32_t at, std::uint32_t peer,
                       const cluster::links::hello& theirs) {
  if (const auto& gate = members_[at]->gate)
    gate->link_up(theirs);
  for (auto& [on, its] : members_[at]->replicas)
    its->link_came_up(id_of(peer));
}

void nodes::on_recovery(std::uint32_t at, const cluster::links::hello& own,
                        const cluster::links::hello& theirs) {
  if (const auto& gate = members_[at]->gate)
    gate->on_recovery(own, theirs);
}

void nodes::on_process_ended(std::uint32_t at, std::uint32_t peer) {
  for (auto& [on, its] : members_[at]->replicas)
    its->connection_refused(id_of(peer));
}

// ---- what must be true -----------------------------------------------------

void nodes::found_wrong(const std::string& what) {
  if (wrong_.empty())
    wrong_ = what;
}

counter_sums nodes::counted() const {
  auto sums = counted_;
  for (const auto& x : members_)
    if (x->on->up())
      x->add_counters(sums);
  return sums;
}

std::uint64_t nodes::feed_gaps() const {
  auto sum = ended_gaps_;
  for (const auto& x : members_)
    sum += x->feed_gaps();
  return sum;
}

std::uint64_t nodes::sum_of(const std::string& dotted, counter which) const {
  const auto ended = counted_.find(dotted);
  auto sum = ended == counted_.end() ? 0 : ended->second;
  for (const auto& x : members_)
    if (x->on->up())
      for (const auto& reactor : x->on->node().shared().reactors)
        sum += (reactor->numbers().*which).load();
  return sum;
}

std::uint64_t nodes::order_waivers() const {
  static const std::string name{"cluster.feed.order_waivers"};
  return sum_of(name, &actors::metrics::feed_order_waivers);
}

std::uint64_t nodes::recalled() const {
  static const std::string name{"delivery.shared_recalled"};
  return sum_of(name, &actors::metrics::shared_recalled);
}

void nodes::watch() {
  if (split_ && std::ranges::any_of(members_, [](const auto& x) {
        return x->on->is_split();
      }))
    shards_ = split_->shards;
  for (std::uint16_t shard = 0; shard < shards_; ++shard)
    watch_voters(shard);
  if (!layout_.sites.empty())
    watch_sites();
  for (auto& x : members_)
    if (x->on->up() && !x->listens
        && !x->on->node().shared().layout.is_splitting()
        && actors::read_version_record(x->on->node().shared()).active
             >= base::oldest_cluster_version) {
      const auto& all = x->on->node().shared().shard_actors;
      x->listens = std::all_of(all.begin(), all.end(), [](auto* actor) {
        return actor->consumer().has_proposed();
      });
    }
  for (std::uint32_t i = 0; i < size(); ++i)
    for (auto& [on, its] : members_[i]->replicas)
      for (std::uint16_t shard = 0; shard < shards_; ++shard)
        if (const auto* x = its->raft(shard);
            x != nullptr && x->role() == cluster::raft_role::leader
            && !members_[i]->fenced.is_outdated) {
          agreed_.leads(id_of(i), shard, x->term());
          if (x->leads() && x->last_index() > agreed_.last(shard))
            uncommitted_[shard].emplace(x->last_index(), x->term());
        }
}

bool nodes::settled() const {
  return std::all_of(members_.begin(), members_.end(), [](const auto& x) {
    if (!x->is_current())
      return true;
    const auto& all = x->on->node().shared().shard_actors;
    return std::none_of(all.begin(), all.end(),
                        [](const auto* shard) { return shard->busy(); });
  });
}

void nodes::compare() {
  for (std::uint32_t i = 0; i < size(); ++i) {
    auto& on = *members_[i]->on;
    if (!members_[i]->is_current())
      continue;
    on.write_rows();
    for (std::uint16_t shard = 0; shard < shards_; ++shard) {
      if (!members_[i]->has_replica(shard)) {
        if (has_rows(on.node().storage()->state(), shard))
          found_wrong(text("shard ", shard, ": node ", i + 1,
                           " has no replica, and has kept rows"));
        continue;
      }
      const auto rows = stored_rows(on.node().storage()->state(), shard);
      if (const auto last = agreed_.last(shard);
          rows.at.index != last && wrong_.empty())
        wrong_ = text("shard ", shard, ": node ", i + 1, " has applied ",
                      rows.at.index, " of ", last);
      // The checksums cover every field, and must raise no false alarm.
      auto dump = rows.dump();
      const shard::stored_rows disk{on.node().storage()->state()};
      shard::checksum_scan scan{disk, shard};
      while (!scan.step(4'096)) {
      }
      for (const auto& [family, checksum] : scan.result())
        dump.push_back(text("checksum of ", family, ' ', checksum));
      agreed_.rows(shard, rows.at.index, std::move(dump));
    }
  }
}

} // namespace troupe::simulator
