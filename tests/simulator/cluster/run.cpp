#include "tests/simulator/cluster/run.hpp"

#include "tests/simulator/cluster/sites.hpp"
#include "tests/simulator/model_acl.hpp"

#include <algorithm>
#include <exception>
#include <functional>

namespace troupe::simulator {

using actors::node_storage;

namespace {

nodes_shape shape_of_nodes(const cluster_options& options, history& seen) {
  auto shape = options.nodes;
  shape.on_dead_letter = std::bind_front(&history::set_aside, &seen);
  if (options.has_acl)
    shape.access = access_with_acl(seen);
  return shape;
}

} // namespace

cluster_run::cluster_run(const cluster_options& options)
  : draws(random_),
    options_(options),
    random_(options.seed),
    notes_(options.lines),
    nodes_(random_, shape_of_nodes(options, seen_)),
    crowd_(random_, seen_, notes_,
           {.groups = true,
            .large = true,
            .transient = options.is_busy,
            .has_acl = options.has_acl,
            .roamers = options.roamers,
            .short_queues = options.nodes.short_queues,
            .has_backends = options.has_backends,
            .has_bad_lines = options.has_bad_lines,
            .is_cluster = true},
           [this](const client& x) { return attach(x); }),
    is_upgraded_(options.nodes.version == base::newest_cluster_version) {
  if (options.has_devices)
    fleet_.emplace(random_, seen_, notes_, nodes_,
                   [this] { return work_once(); });
}

void cluster_run::note(std::string text) {
  notes_.note(std::to_string(seen_.now) + " at "
              + std::to_string(nodes_.elapsed().count())
              + " ms: " + std::move(text));
}

void cluster_run::note_fault(std::string text) {
  seen_.is_disturbed = true;
  note(std::move(text));
}

/// Any node that listens, whatever else may be wrong with it. The kernel
/// accepts connections for a paused process too.
crowd::new_connection cluster_run::attach(const client& x) {
  std::vector<std::uint32_t> there;
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if (nodes_.listens(i) && !lost_.contains(i)
        && !sites_.is_standby(nodes_.site_of(i))
        && (nodes_.runs(i) || paused_[i])
        && !x.backs_off_from(nodes_.on(i).process()))
      there.push_back(i);
  if (there.empty())
    return {};
  const auto node = there[one_of(static_cast<std::uint32_t>(there.size()))];
  note(x.shape().id + " goes to node " + std::to_string(node + 1));
  at_[&x] = node;
  auto& on = nodes_.on(node);
  return {on.attach(one_of(static_cast<std::uint32_t>(on.reactors()))),
          on.process()};
}

cluster_result cluster_run::run() {
  try {
    begin();
    auto until_quiet = options_.quiet_after + one_of(3 * options_.quiet_after);
    while (seen_.now < options_.events && seen_.sound()) {
      ++seen_.now;
      event();
      notice_ends();
      look();
      if (seen_.sound()
          && (--until_quiet == 0 || seen_.now >= options_.events)) {
        if (options_.loses_minorities && chance(50))
          lose_minority();
        quiet();
        until_quiet = options_.quiet_after + one_of(3 * options_.quiet_after);
      }
    }
    if (options_.ends_in_disaster && seen_.sound())
      end_in_disaster();
  } catch (const std::exception& e) {
    seen_.violated("node", e.what());
  }
  result_.violations = seen_.violations;
  result_.events = seen_.now;
  result_.hash = notes_.hash();
  result_.publications = seen_.publications.size();
  result_.deliveries = seen_.deliveries;
  result_.letters = nodes_.between().letters;
  result_.connections = nodes_.between().came_up;
  result_.elapsed = nodes_.elapsed();
  result_.replicas = nodes_.counters();
  result_.situations = nodes_.situations();
  result_.voters = nodes_.changes();
  result_.judged = seen_.judged;
  result_.counted = nodes_.counted();
  if (seen_.sound())
    return result_;
  result_.report = "seed " + std::to_string(options_.seed) + ", event "
                   + std::to_string(seen_.now) + "\n" + notes_.text()
                   + describe_sites(nodes_);
  for (const auto& line : seen_.violations)
    result_.report += line + '\n';
  return result_;
}

/// From the beginning somebody is to get all Wills.
void cluster_run::begin() {
  seen_.is_member = true;
  seen_.order.hashes_topics = options_.nodes.hashes_topics;
  seen_.order.has_one_shard = options_.nodes.shards == 1;
  follow_member_list();
  finish_changes();
  result_.joins = 0; // the first members do not count
  auto& watcher = crowd_.watcher();
  crowd_.come(watcher);
  advance(200ms);
  watcher.subscribe("will/+", qos::exactly_once,
                    protocol::retain_handling::do_not_send);
  advance(200ms);
}

// ---- events ----------------------------------------------------------------

void cluster_run::event() {
  if (options_.splits && result_.splits == 0 && is_upgraded_
      && (one_of(150) == 0 || seen_.now >= options_.events * 3 / 4))
    return split();
  if (options_.disk_faults && one_of(100) == 0)
    return trouble_disks();
  if (options_.damages_disks && one_of(100) == 0)
    return damage_a_disk();
  if (options_.impairs_nodes && one_of(150) == 0)
    return impair_node();
  if (options_.maintenance && one_of(300) == 0)
    return maintain();
  if (options_.changes_cluster && one_of(200) == 0)
    return change_cluster();
  if (options_.switches_sites && one_of(100) == 0)
    return chance(60) ? switch_sites() : trouble_sites();
  if (options_.stall_every != 0 && one_of(options_.stall_every) == 0) {
    const auto time = stall();
    if (chance(85)) {
      live_through(time);
      advance(milliseconds{one_of(4'000)});
    }
    return;
  }
  if (options_.cold_starts && one_of(500) == 0)
    return restart_all();
  if (fleet_ && chance(15))
    return fleet_->act();
  const auto what = one_of(1'000);
  if (what < 250) {
    crowd_.act();
  } else if (what < 400) {
    auto& all = crowd_.all();
    all[one_of(static_cast<std::uint32_t>(all.size()))]->pump();
  } else if (what < 880) {
    if (options_.is_busy)
      work_busily();
    else
      work_some();
  } else if (what < 980) {
    nodes_.pass(milliseconds{1 + one_of(chance(80) ? 20U : 200U)});
    seen_.time = nodes_.elapsed();
    wake();
    note("time passes");
  } else {
    something_rare();
  }
}

void cluster_run::work_some() {
  note("work");
  nodes_.between().carry(false);
  for (std::uint32_t i = 0; i < nodes_.size(); ++i) {
    auto& on = nodes_.on(i);
    if (!nodes_.runs(i) || chance(30))
      continue;
    for (std::size_t j = 0; j < on.reactors(); ++j)
      nodes_.turn(i, j);
    if (chance(70))
      nodes_.step(i, node_storage::work::log);
    const auto& all = node_storage::all_work;
    nodes_.step(i, all[one_of(static_cast<std::uint32_t>(all.size()))]);
  }
}

void cluster_run::work_busily() {
  for (auto left = 1 + one_of(6); left != 0 && seen_.sound(); --left) {
    if (chance(60))
      crowd_.act();
    work_some();
    notice_ends();
    for (auto& x : crowd_.all())
      if (chance(50))
        x->pump();
    look();
  }
}

void cluster_run::something_rare() {
  const auto what = one_of(100);
  const auto node = one_of(nodes_.size());
  if (what < 20 && options_.crashes) {
    if (nodes_.up(node))
      crash(node);
    else if (members_.contains(node))
      start(node);
  } else if (what < 27 && options_.crashes && nodes_.runs(node)) {
    pause(node, milliseconds{1 + one_of(15'000)});
  } else if (what < 70 && options_.breaks_links) {
    trouble_links();
  } else if (what < 85 && options_.moves_leaders && nodes_.runs(node)) {
    note_fault("node " + std::to_string(node + 1) + " campaigns");
    nodes_.campaign(node,
                    static_cast<std::uint16_t>(one_of(nodes_.shard_count())));
  } else {
    note("a while passes");
    advance(milliseconds{1 + one_of(chance(80) ? 3'000U : 15'000U)});
  }
}

void cluster_run::trouble_links() {
  auto& between = nodes_.between();
  const auto from = one_of(nodes_.size());
  const auto to = (from + 1 + one_of(nodes_.size() - 1)) % nodes_.size();
  const auto ways = std::to_string(from + 1) + " to " + std::to_string(to + 1);
  const auto what = one_of(100);
  if (what < 40) {
    note_fault("a link breaks");
    between.break_one();
  } else if (what < 55) {
    note_fault("cut from " + ways);
    between.cut(from, to);
  } else if (what < 65) {
    note_fault("cut both ways, " + ways);
    between.cut(from, to);
    between.cut(to, from);
  } else if (what < 80) {
    note_fault("slow from " + ways);
    between.slow(from, to);
  } else {
    note("links heal");
    between.heal();
  }
}

void cluster_run::trouble_disks() {
  const auto node = one_of(nodes_.size());
  if (!nodes_.runs(node))
    return;
  const auto name = "node " + std::to_string(node + 1);
  const auto what = one_of(100);
  if (what < 75) {
    const bool log = what < 55;
    const milliseconds time{1 + one_of(8'000)};
    note_fault((log ? "the log of " : "the state of ") + name + " stalls for "
               + std::to_string(time.count()) + " ms");
    ++result_.stalls;
    nodes_.stall(
      node, log ? node_storage::work::log : node_storage::work::state, time);
    if (chance(20)) { // the power fails before the stall is over
      for (int i = 0; i < 10; ++i)
        crowd_.act();
      advance(time / 2);
      restart_after_crash(node);
    }
  } else if (what < 85) {
    note_fault("the power of " + name + " will fail");
    nodes_.on(node).fail_at_next_sync();
  } else {
    note_fault("the power of several nodes fails");
    for (std::uint32_t i = 0; i < nodes_.size(); ++i)
      if (nodes_.up(i) && (i == node || chance(70)))
        restart_after_crash(i);
  }
}

void cluster_run::impair_node() {
  const auto node = one_of(nodes_.size());
  if (!nodes_.runs(node))
    return;
  const auto name = "node " + std::to_string(node + 1);
  const milliseconds time{1 + one_of(4'000)};
  if (chance(60)) {
    note_fault(name + " gets a thin line");
    nodes_.between().thin(node, 5 + one_of(50));
  } else {
    pause(node, time);
    note("the clock of " + name + " stands still");
    nodes_.freeze(node);
    seen_.order.suspend();
  }
  live_through(time);
}

milliseconds cluster_run::stall() {
  // The limits lie around the broker's timeouts, and beyond the longest one.
  constexpr std::array limits_ms{50U,    500U,   2'000U, 4'000U,
                                 4'000U, 6'000U, 15'000U};
  const auto limit_ms =
    chance(2) ? 100'000U : limits_ms[one_of(limits_ms.size())];
  const milliseconds time{limit_ms - one_of(limit_ms * 3 / 4)};
  const auto node = one_of(nodes_.size());
  if (!nodes_.runs(node))
    return 0ms;
  ++result_.stalls;
  const auto text = " of node " + std::to_string(node + 1) + " stalls for "
                    + std::to_string(time.count()) + " ms";
  const auto what = one_of(100);
  const auto peer = (node + 1 + one_of(nodes_.size() - 1)) % nodes_.size();
  if (what < 40) {
    pause(node, time);
    // It may recover slowly, or one peer's TCP retransmissions have backed off.
    if (chance(20))
      nodes_.on(node).starve(time + 3s);
    else if (chance(80))
      nodes_.between().delay(peer, node,
                             time + milliseconds{1'000 + one_of(2'000)});
  } else if (what < 48) {
    note_fault("again and again, each reactor" + text);
    nodes_.on(node).starve(time);
  } else if (what < 60) {
    note_fault("the input from node " + std::to_string(peer + 1) + text);
    nodes_.between().delay(peer, node, time);
  } else if (what < 80) {
    auto& on = nodes_.on(node);
    const auto reactor = one_of(static_cast<std::uint32_t>(on.reactors()));
    note_fault("reactor " + std::to_string(reactor) + text);
    on.stall(reactor, time);
  } else if (what < 90) {
    note_fault("the link thread" + text);
    nodes_.stall_links(node, time);
  } else {
    const auto which = one_of(node_storage::all_work.size());
    note_fault("storage thread " + std::to_string(which) + text);
    nodes_.stall(node, node_storage::all_work[which], time);
  }
  return time;
}

void cluster_run::live_through(milliseconds time) {
  const auto steps = std::min<milliseconds::rep>(1 + time / 100ms, 30);
  for (auto left = steps; left != 0 && seen_.sound(); --left) {
    ++seen_.now;
    note("the clients go on");
    crowd_.roam();
    for (int i = 0; i < 3; ++i)
      crowd_.act();
    if (chance(2))
      stall();
    else if (chance(2))
      something_rare();
    advance(time / steps);
  }
}

void cluster_run::restart_all() {
  live_through(500ms); // Some roamers go offline.
  const bool is_graceful = chance(50);
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if (is_graceful && nodes_.runs(i))
      stop(i);
    else if (nodes_.up(i))
      kill(i);
  const auto wrong = one_of(nodes_.size());
  const auto error = chance(70) ? 8h : -8h;
  note("the clock of node " + std::to_string(wrong + 1) + " is wrong by "
       + std::to_string(error.count()) + " h");
  nodes_.set_wrong_clock(wrong, error);
  advance(milliseconds{one_of(5'000)});
  for (const auto node : members_)
    if (!nodes_.up(node))
      start(node);
}

void cluster_run::maintain() {
  const auto node = one_of(nodes_.size());
  if (!nodes_.runs(node))
    return;
  if (chance(70)) {
    note("a shard is handed to node " + std::to_string(node + 1));
    nodes_.hand_over(node,
                     static_cast<std::uint16_t>(one_of(nodes_.shard_count())));
    return;
  }
  stop(node);
  start(node);
}

void cluster_run::change_cluster() {
  if (!is_upgraded_)
    return upgrade();
  const auto node = one_of(nodes_.size());
  const auto name = "node " + std::to_string(node + 1);
  const auto storing = nodes_.wanted_storing();
  const bool is_wanted =
    std::find(storing.begin(), storing.end(), node) != storing.end();
  if (nodes_.runs(node) && chance(25)) {
    if (drain(node))
      start(node);
  } else if (!options_.nodes.cluster || nodes_.is_edge(node)) {
    return;
  } else if (is_wanted && members_.contains(node) && storing.size() > 3) {
    note_fault(name + " is asked to leave");
    nodes_.leave(node);
  } else if (!is_wanted && !members_.contains(node)) {
    note(name + " is asked to join");
    nodes_.join(node);
  }
}

/// The operator is refused while a node is missing or a replica moves.
void cluster_run::split() {
  heal();
  finish_changes();
  const auto wanted = draw_split(random_);
  note("split into " + std::to_string(wanted.shards));
  ++result_.splits;
  seen_.order.has_one_shard = false;
  nodes_.split(wanted);
  // Most splits take few steps, and a later trouble would miss them.
  auto trouble_at = chance(70) ? one_of(12) : UINT32_MAX;
  for (std::uint32_t step = 0;
       step < 200 && seen_.sound() && (step < 20 || nodes_.is_splitting());
       ++step) {
    ++seen_.now;
    if (fleet_ && chance(10))
      fleet_->act();
    work_busily();
    if (chance(30)) {
      nodes_.pass(milliseconds{1 + one_of(20)});
      seen_.time = nodes_.elapsed();
      wake();
    }
    const auto node = one_of(nodes_.size());
    const bool is_due = step >= trouble_at && nodes_.is_splitting();
    if (is_due)
      trouble_at = UINT32_MAX;
    if (is_due && options_.crashes && nodes_.up(node) && chance(60)) {
      ++result_.kills_in_split;
      crash(node);
    } else if (is_due || chance(1)) {
      something_rare();
    }
  }
}

/// Node 0 is the last one with the old program.
void cluster_run::upgrade() {
  if (nodes_.up(0) && !nodes_.runs(0))
    return;
  note("upgrade the last node, and finalize");
  ++result_.finalizations;
  is_upgraded_ = true;
  nodes_.upgrade();
  if (nodes_.up(0)) {
    stop(0);
    start(0);
  }
  nodes_.finalize();
}

void cluster_run::cut_clients(std::uint32_t node,
                              std::uint32_t percent_reading) {
  for (auto& x : crowd_.all())
    if (x->open() && at_[x.get()] == node)
      x->cut(0, chance(percent_reading));
  if (fleet_)
    fleet_->cut(node);
}

bool cluster_run::drain(std::uint32_t node) {
  note_fault("drain node " + std::to_string(node + 1));
  ++result_.drains;
  nodes_.drain(node);
  advance(milliseconds{1 + one_of(1'500)});
  if (!nodes_.runs(node))
    return false;
  stop(node);
  return true;
}

void cluster_run::stop(std::uint32_t node) {
  note_fault("stop node " + std::to_string(node + 1));
  ++result_.stops;
  nodes_.stop(node);
  cut_clients(node, 80);
  seen_.node_ended();
}

void cluster_run::start(std::uint32_t node) {
  note("start node " + std::to_string(node + 1));
  const auto before = nodes_.cold_starts();
  nodes_.start(node);
  if (before != 0 && nodes_.cold_starts() != before)
    seen_.clock_step = 200ms + nodes_.elapsed() / 500;
}

/// Of what was on its way, anything may have arrived.
void cluster_run::kill(std::uint32_t node) {
  note_fault("crash node " + std::to_string(node + 1));
  ++result_.crashes;
  cut_clients(node, 50);
  paused_[node].reset();
  nodes_.crash(node, chance(70));
  seen_.node_ended();
}

void cluster_run::crash(std::uint32_t node) {
  kill(node);
  if (chance(40) && members_.contains(node))
    start(node);
}

void cluster_run::restart_after_crash(std::uint32_t node) {
  if (nodes_.up(node))
    kill(node);
  start(node);
}

void cluster_run::pause(std::uint32_t node, milliseconds time) {
  note_fault("node " + std::to_string(node + 1) + " stops for "
             + std::to_string(time.count()) + " ms");
  nodes_.hold(node, true);
  paused_[node] = nodes_.elapsed() + time;
}

void cluster_run::follow_member_list() {
  for (std::uint32_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_.belongs(i) && members_.insert(i).second) {
      result_.joins += nodes_.is_edge(i) ? 0 : 1;
      start(i);
    } else if (!nodes_.belongs(i) && members_.erase(i) != 0) {
      note("node " + std::to_string(i + 1) + " was removed");
      ++result_.removals;
      if (nodes_.runs(i))
        stop(i);
      else if (nodes_.up(i))
        crash(i);
      if (damaged_ == i)
        damaged_.reset();
      nodes_.wipe(i);
    }
  }
}

void cluster_run::wake() {
  follow_member_list();
  follow_sites();
  for (std::uint32_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_.given_up(i) && !paused_[i]) {
      note("node " + std::to_string(i + 1) + " was given up");
      restart_after_crash(i);
    }
    if (nodes_.on(i).has_failed())
      restart_after_crash(i);
    if (paused_[i] && *paused_[i] <= nodes_.elapsed()) {
      note("node " + std::to_string(i + 1) + " goes on");
      nodes_.hold(i, false);
      paused_[i].reset();
    }
  }
}

// ---- results ---------------------------------------------------------------

cluster_result& cluster_result::operator+=(const cluster_result& x) {
  events += x.events;
  crashes += x.crashes;
  stops += x.stops;
  stalls += x.stalls;
  minorities += x.minorities;
  zones_lost += x.zones_lost;
  abandoned += x.abandoned;
  joins += x.joins;
  removals += x.removals;
  drains += x.drains;
  finalizations += x.finalizations;
  switchovers += x.switchovers;
  promotions += x.promotions;
  splits += x.splits;
  kills_in_split += x.kills_in_split;
  repairs += x.repairs;
  publications += x.publications;
  deliveries += x.deliveries;
  letters += x.letters;
  connections += x.connections;
  elapsed += x.elapsed;
  replicas.committed += x.replicas.committed;
  replicas.leaders += x.replicas.leaders;
  replicas.compared += x.replicas.compared;
  situations.foreign += x.situations.foreign;
  situations.replaced += x.situations.replaced;
  situations.repeated_releases += x.situations.repeated_releases;
  situations.recovery_points += x.situations.recovery_points;
  voters.added += x.voters.added;
  voters.removed += x.voters.removed;
  judged += x.judged;
  for (const auto& [name, sum] : x.counted)
    counted[name] += sum;
  return *this;
}

cluster_result simulate(const cluster_options& options) {
  return cluster_run{options}.run();
}

} // namespace troupe::simulator
