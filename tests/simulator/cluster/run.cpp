#include "tests/simulator/cluster/run.hpp"

#include <exception>

namespace troupe::simulator {

using actors::node_storage;

cluster_run::cluster_run(const cluster_options& options)
  : draws(random_),
    options_(options),
    random_(options.seed),
    notes_(options.lines),
    nodes_(random_, options.nodes),
    crowd_(random_, seen_, notes_, {.groups = true, .large = true},
           [this](const client& x) { return attach(x); }) {}

void cluster_run::note(std::string text) {
  notes_.note(std::to_string(seen_.now) + " at "
              + std::to_string(nodes_.elapsed().count())
              + " ms: " + std::move(text));
}

/// Any node that is up, whatever else may be wrong with it.
int cluster_run::attach(const client& x) {
  std::vector<std::uint32_t> there;
  for (std::uint32_t i = 0; i < nodes::count; ++i)
    if (nodes_.runs(i) && lost_ != i)
      there.push_back(i);
  if (there.empty())
    return -1;
  const auto node = there[one_of(static_cast<std::uint32_t>(there.size()))];
  note(x.shape().id + " goes to node " + std::to_string(node + 1));
  at_[&x] = node;
  auto& on = nodes_.on(node);
  return on.attach(one_of(static_cast<std::uint32_t>(on.reactors())));
}

cluster_result cluster_run::run() {
  try {
    begin();
    auto until_quiet = 100 + one_of(300);
    while (seen_.now < options_.events && seen_.sound()) {
      ++seen_.now;
      event();
      look();
      if (--until_quiet == 0) {
        if (options_.loses_minorities && chance(50))
          lose_one();
        quiet();
        until_quiet = 100 + one_of(300);
      }
    }
    if (seen_.sound())
      quiet();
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
  if (seen_.sound())
    return result_;
  result_.report = "seed " + std::to_string(options_.seed) + ", event "
                   + std::to_string(seen_.now) + "\n" + notes_.text();
  for (const auto& line : seen_.violations)
    result_.report += line + '\n';
  return result_;
}

/// From the beginning somebody is to get all Wills.
void cluster_run::begin() {
  seen_.is_member = true;
  for (std::uint32_t i = 0; i < nodes::count; ++i)
    start(i);
  advance(5s);
  auto& watcher = crowd_.watcher();
  crowd_.come(watcher);
  advance(1s);
  watcher.subscribe("will/+", qos::exactly_once,
                    protocol::retain_handling::do_not_send);
  advance(1s);
}

// ---- events ----------------------------------------------------------------

void cluster_run::event() {
  if (options_.disk_faults && one_of(100) == 0)
    return trouble_disks();
  if (options_.maintenance && one_of(300) == 0)
    return maintain();
  const auto what = one_of(1'000);
  if (what < 250) {
    crowd_.act();
  } else if (what < 400) {
    auto& all = crowd_.all();
    all[one_of(static_cast<std::uint32_t>(all.size()))]->pump();
  } else if (what < 880) {
    work_some();
  } else if (what < 980) {
    nodes_.pass(milliseconds{1 + one_of(chance(80) ? 20U : 200U)});
    wake();
    seen_.time = nodes_.elapsed();
    note("time passes");
  } else {
    something_rare();
  }
}

void cluster_run::work_some() {
  note("work");
  nodes_.between().carry(false);
  for (std::uint32_t i = 0; i < nodes::count; ++i) {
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

void cluster_run::something_rare() {
  const auto what = one_of(100);
  const auto node = one_of(nodes::count);
  if (what < 20 && options_.crashes) {
    if (nodes_.up(node))
      crash(node);
    else
      start(node);
  } else if (what < 27 && options_.crashes && nodes_.runs(node)) {
    pause(node, milliseconds{1 + one_of(15'000)});
  } else if (what < 70 && options_.breaks_links) {
    trouble_links();
  } else if (what < 85 && options_.moves_leaders && nodes_.runs(node)) {
    note("node " + std::to_string(node + 1) + " campaigns");
    nodes_.campaign(node, static_cast<std::uint16_t>(one_of(nodes::shards)));
  } else {
    note("a while passes");
    advance(milliseconds{1 + one_of(chance(80) ? 3'000U : 15'000U)});
  }
}

void cluster_run::trouble_links() {
  auto& between = nodes_.between();
  const auto from = one_of(nodes::count);
  const auto to = (from + 1 + one_of(nodes::count - 1)) % nodes::count;
  const auto ways = std::to_string(from + 1) + " to " + std::to_string(to + 1);
  const auto what = one_of(100);
  if (what < 40) {
    note("a link breaks");
    between.break_one();
  } else if (what < 55) {
    note("cut from " + ways);
    between.cut(from, to);
  } else if (what < 65) {
    note("cut both ways, " + ways);
    between.cut(from, to);
    between.cut(to, from);
  } else if (what < 80) {
    note("slow from " + ways);
    between.slow(from, to);
  } else {
    note("links heal");
    between.heal();
  }
}

void cluster_run::trouble_disks() {
  const auto node = one_of(nodes::count);
  if (!nodes_.runs(node))
    return;
  const auto name = "node " + std::to_string(node + 1);
  const auto what = one_of(100);
  if (what < 75) {
    const bool log = what < 55;
    const milliseconds time{1 + one_of(8'000)};
    note((log ? "the log of " : "the state of ") + name + " stalls for "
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
    note("the power of " + name + " will fail");
    nodes_.on(node).fail_at_next_sync();
  } else {
    note("the power of several nodes fails");
    for (std::uint32_t i = 0; i < nodes::count; ++i)
      if (nodes_.up(i) && (i == node || chance(70)))
        restart_after_crash(i);
  }
}

void cluster_run::maintain() {
  const auto node = one_of(nodes::count);
  if (!nodes_.runs(node))
    return;
  if (chance(70)) {
    note("a shard is handed to node " + std::to_string(node + 1));
    nodes_.hand_over(node, static_cast<std::uint16_t>(one_of(nodes::shards)));
    return;
  }
  note("stop node " + std::to_string(node + 1));
  ++result_.stops;
  nodes_.stop(node);
  for (auto& x : crowd_.all())
    if (x->open() && at_[x.get()] == node)
      x->cut(0, chance(80));
  seen_.node_ended();
  start(node);
}

void cluster_run::start(std::uint32_t node) {
  note("start node " + std::to_string(node + 1));
  nodes_.start(node);
}

/// Of what was on its way, anything may have arrived.
void cluster_run::crash(std::uint32_t node) {
  note("crash node " + std::to_string(node + 1));
  ++result_.crashes;
  for (auto& x : crowd_.all())
    if (x->open() && at_[x.get()] == node)
      x->cut(0, chance(50));
  paused_[node].reset();
  nodes_.crash(node, chance(70));
  seen_.node_ended();
  if (chance(40))
    start(node);
}

void cluster_run::restart_after_crash(std::uint32_t node) {
  while (nodes_.up(node)) // `crash` may start it again
    crash(node);
  start(node);
}

void cluster_run::pause(std::uint32_t node, milliseconds time) {
  note("node " + std::to_string(node + 1) + " stops for "
       + std::to_string(time.count()) + " ms");
  nodes_.hold(node, true);
  paused_[node] = nodes_.elapsed() + time;
}

void cluster_run::wake() {
  for (std::uint32_t i = 0; i < nodes::count; ++i) {
    if (nodes_.given_up(i)) {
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

// ---- until nothing happens any more ----------------------------------------

void cluster_run::settle() {
  for (int idle = 0, rounds = 0; idle < 3 && seen_.sound(); ++rounds) {
    bool worked = nodes_.work();
    for (auto& x : crowd_.all())
      worked |= x->pump();
    idle = worked ? 0 : idle + 1;
    if (rounds == 100'000)
      throw std::runtime_error("the nodes never become idle");
  }
  look();
}

void cluster_run::advance(milliseconds time) {
  const auto target = nodes_.elapsed() + time;
  settle();
  while (nodes_.elapsed() < target && seen_.sound()) {
    nodes_.pass(target - nodes_.elapsed());
    seen_.time = nodes_.elapsed();
    wake();
    settle();
  }
}

void cluster_run::everybody_comes() {
  for (auto& x : crowd_.all()) {
    x->be_slow(false);
    if (x->durable() && !x->open())
      crowd_.come(*x);
  }
}

void cluster_run::cut_off(std::uint32_t node) {
  note("node " + std::to_string(node + 1) + " is cut off");
  const bool in = chance(70);
  const bool out = !in || chance(70);
  for (std::uint32_t i = 0; i < nodes::count; ++i)
    if (i != node) {
      if (in)
        nodes_.between().cut(i, node);
      if (out)
        nodes_.between().cut(node, i);
    }
}

void cluster_run::break_for_good(std::uint32_t node) {
  const auto how = one_of(4);
  if (how == 0 && nodes_.up(node)) {
    cut_off(node);
    return;
  }
  if (how == 1 && nodes_.up(node)) {
    pause(node, 1h);
    return;
  }
  while (nodes_.up(node)) // it may come back at once
    crash(node);
  if (how != 2)
    return;
  note("a file of it is damaged");
  damaged_ = node;
  nodes_.damage(node);
  try {
    start(node);
    seen_.violated("node", "it does not notice that a file is damaged");
  } catch (const std::exception& e) {
    note("it refuses: " + std::string{e.what()}.substr(0, 20));
    nodes_.between().node_ends(node, true);
  }
}

void cluster_run::heal() {
  nodes_.between().heal();
  nodes_.heal_disks();
  for (std::uint32_t i = 0; i < nodes::count; ++i)
    if (nodes_.on(i).has_failed())
      restart_after_crash(i);
}

void cluster_run::lose_one() {
  const auto node = one_of(nodes::count);
  ++result_.minorities;
  heal();
  for (std::uint32_t i = 0; i < nodes::count; ++i) {
    paused_[i].reset();
    nodes_.hold(i, false);
    if (i != node && !nodes_.up(i))
      start(i);
  }
  break_for_good(node);
  note("node " + std::to_string(node + 1) + " stays broken");
  lost_ = node;
  for (auto& x : crowd_.all())
    if (x->open() && at_[x.get()] == node)
      x->cut(0, false);
  for (int i = 0; i < 5; ++i) {
    everybody_comes();
    advance(2s);
  }
  for (auto& x : crowd_.all()) {
    x->check_answered();
    if (x->durable() && !x->connected())
      seen_.violated("live", x->shape().id + " is not served");
  }
  lost_.reset();
}

void cluster_run::quiet() {
  if (!seen_.sound())
    return;
  note("quiet");
  heal();
  for (std::uint32_t i = 0; i < nodes::count; ++i) {
    paused_[i].reset();
    nodes_.hold(i, false);
    if (!nodes_.up(i) && damaged_ != i)
      start(i);
  }
  if (damaged_) {
    note("it gets another disk");
    nodes_.replace_disk(*damaged_);
    advance(3s);
    start(*std::exchange(damaged_, std::nullopt));
  }
  for (int round = 0; round < 4; ++round) {
    everybody_comes();
    advance(2s);
  }
  const auto idle = [&] {
    if (!seen_.sound())
      return;
    if (!nodes_.settled())
      seen_.violated("live", "the nodes have not done what they were asked");
    for (auto& x : crowd_.all())
      x->node_is_idle();
    seen_.node_is_idle();
  };
  idle();
  everybody_comes();
  advance(7s);
  idle();
  if (!seen_.sound())
    return;
  seen_.check_quiet();
  nodes_.compare();
  look();
}

void cluster_run::look() {
  nodes_.watch();
  if (!nodes_.wrong().empty() && seen_.sound())
    seen_.violated("replicas", nodes_.wrong());
}

// ---- results ---------------------------------------------------------------

cluster_result& cluster_result::operator+=(const cluster_result& x) {
  events += x.events;
  crashes += x.crashes;
  stops += x.stops;
  stalls += x.stalls;
  minorities += x.minorities;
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
  return *this;
}

cluster_result simulate(const cluster_options& options) {
  return cluster_run{options}.run();
}

} // namespace troupe::simulator
