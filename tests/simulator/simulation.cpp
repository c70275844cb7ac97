#include "tests/simulator/simulation.hpp"

#include <algorithm>
#include <exception>
#include <functional>

namespace troupe::simulator {

using namespace std::chrono_literals;
using actors::node_storage;

namespace {

/// A reactor writes checkpoints once a second, and its wheel has ticks.
constexpr milliseconds checkpoint_wait{1'050};

machine_shape shape_of(const run_options& options, history& seen) {
  auto shape = options.machine;
  shape.reactors = 1 + options.seed % 3;
  shape.short_queues = options.seed % 4 == 2;
  shape.hashes_topics |= options.seed % 8 == 2 || options.seed % 15 == 0;
  shape.on_dead_letter = std::bind_front(&history::set_aside, &seen);
  return shape;
}

} // namespace

simulation::simulation(const run_options& options)
  : draws(random_),
    options_(options),
    random_(options.seed),
    machine_(shape_of(options, seen_), random_),
    notes_(options.lines),
    crowd_(random_, seen_, notes_,
           {.short_queues = shape_of(options, seen_).short_queues,
            .has_backends = options.has_backends || options.seed % 5 == 0,
            .has_bad_lines = options.has_bad_lines},
           [this](const client&) {
             return crowd::new_connection{
               machine_.attach(
                 one_of(static_cast<std::uint32_t>(machine_.reactors()))),
               machine_.process()};
           }) {
  seen_.order.hashes_topics = shape_of(options, seen_).hashes_topics;
  seen_.order.has_one_shard = options.machine.shards == 1;
  if (!options.splits)
    return;
  split_at_ = 1 + one_of(static_cast<std::uint32_t>(options.events * 3 / 4));
  split_ = draw_split(random_);
}

void simulation::note(std::string text) {
  notes_.note(std::to_string(seen_.now) + " at "
              + std::to_string(machine_.elapsed().count())
              + " ms: " + std::move(text));
}

run_result simulation::run() {
  try {
    begin();
    auto until_quiet = 100 + one_of(200);
    while (seen_.now < options_.events && seen_.sound()) {
      ++seen_.now;
      seen_.time = machine_.elapsed();
      if (options_.splits && seen_.now >= split_at_ && result_.splits == 0)
        follow_split();
      event();
      if (--until_quiet == 0) {
        quiet();
        until_quiet = 100 + one_of(200);
      }
    }
    if (seen_.sound())
      quiet();
    if (seen_.sound())
      stop_node();
  } catch (const std::exception& e) {
    seen_.violated("node", e.what());
  }
  result_.violations = seen_.violations;
  result_.events = seen_.now;
  result_.hash = notes_.hash();
  result_.publications = seen_.publications.size();
  result_.deliveries = seen_.deliveries;
  result_.elapsed = machine_.elapsed();
  if (seen_.sound())
    return result_;
  result_.report = "seed " + std::to_string(options_.seed) + ", event "
                   + std::to_string(seen_.now) + "\n" + notes_.text();
  for (const auto& line : seen_.violations)
    result_.report += line + '\n';
  return result_;
}

/// From the beginning somebody is to get all wills.
void simulation::begin() {
  start_node();
  auto& watcher = crowd_.watcher();
  crowd_.come(watcher);
  settle();
  watcher.subscribe("will/+", qos::exactly_once,
                    protocol::retain_handling::do_not_send);
  settle();
}

// ---- events ----------------------------------------------------------------

void simulation::event() {
  if (seen_.now == hangs_until_ && chance(50)) {
    crash_node();
    return;
  }
  const auto dice = one_of(200);
  if (dice < 50) {
    auto& all = crowd_.all();
    all[one_of(static_cast<std::uint32_t>(all.size()))]->pump();
  } else if (dice < 104) {
    turn_some();
  } else if (dice < 132) {
    step(work::log);
  } else if (dice < 142) {
    const auto& all = node_storage::all_work;
    step(all[one_of(static_cast<std::uint32_t>(all.size()))]);
  } else if (dice < 152) {
    pass_time();
  } else if (dice < 197) {
    crowd_.act();
  } else if (dice < 199) {
    have_state_hang();
  } else {
    something_rare();
  }
}

void simulation::follow_split() {
  if (machine_.is_split()) {
    note("the shard is split");
    ++result_.splits;
  } else if (!machine_.node().shared().layout.is_splitting()) {
    note("split into " + std::to_string(split_.shards));
    seen_.order.has_one_shard = false;
    machine_.ask_for_split(split_);
  } else if (options_.seed % 2 == 0 && chance(2)) {
    ++result_.ends_in_split;
    if (chance(80))
      return crash_node();
    stop_node();
    start_node();
  } else if (chance(30)) {
    crowd_.act();
  }
}

bool simulation::turn(std::size_t reactor) {
  const auto& recalled =
    machine_.node().shared().reactors[reactor]->numbers().shared_recalled;
  const auto before = recalled.load();
  const bool worked = machine_.turn(reactor);
  recalled_ += recalled.load() - before;
  seen_.order.note_recalls(recalled_, seen_.now);
  return worked;
}

void simulation::turn_some() {
  // Often a few of everything, so that what was begun comes to something.
  for (auto rounds = chance(30) ? 4U : 1U; rounds != 0; --rounds) {
    const auto which = one_of(static_cast<std::uint32_t>(machine_.reactors()));
    note("turn " + std::to_string(which));
    turn(which);
  }
}

void simulation::step(work which) {
  if (hangs(which))
    return;
  const bool worked = machine_.step(which);
  note("step " + std::to_string(static_cast<int>(which))
       + (worked ? "" : ", nothing to do"));
  if (machine_.has_failed())
    crash_node();
}

void simulation::pass_time() {
  const auto dice = one_of(100);
  const auto most = dice < 70 ? 50U : dice < 95 ? 600U : 4'000U;
  machine_.pass(milliseconds{1 + one_of(most)});
  seen_.time = machine_.elapsed();
  note("time passes");
}

/// All else goes on, often for so long that what was told by the state, if it
/// should not have been, has consequences.
void simulation::have_state_hang() {
  note("the state hangs");
  step(work::state);
  hangs_until_ = seen_.now + 1 + one_of(150);
  if (chance(30))
    advance(milliseconds{one_of(3'000)});
}

void simulation::something_rare() {
  const auto dice = one_of(100);
  if (dice < 35) {
    crash_node();
  } else if (dice < 50) {
    note("the power will fail");
    machine_.fail_at_next_sync();
  } else if (dice < 60) {
    stop_node();
    start_node();
  } else if (dice < 75) {
    note("a while passes");
    advance(milliseconds{1 + one_of(30'000)});
  } else {
    settle();
  }
}

// ---- the node --------------------------------------------------------------

void simulation::start_node() {
  note("start");
  hangs_until_ = 0;
  machine_.start();
  seen_.time = machine_.elapsed();
  for (auto& x : crowd_.all())
    x->node_starts();
}

void simulation::stop_node() {
  note("stop");
  ++result_.stops;
  seen_.node_stops = true;
  machine_.stop();
  for (auto& x : crowd_.all())
    x->cut(0, chance(80));
  seen_.node_ended();
}

/// Of what was on its way, anything may have arrived.
void simulation::crash_node() {
  note("crash");
  ++result_.crashes;
  for (auto& x : crowd_.all())
    x->cut(0, chance(50));
  machine_.crash();
  seen_.node_ended();
  if (chance(30)) {
    machine_.pass(milliseconds{one_of(15'000)});
    seen_.time = machine_.elapsed();
  }
  start_node();
  if (chance(15))
    crash_node();
}

// ---- until nothing happens any more ----------------------------------------

bool simulation::settle_round() {
  bool worked = crowd_.pump();
  for (std::size_t i = 0; i < machine_.reactors(); ++i)
    worked |= turn(i);
  // A split holds all requests until the state database has its rows.
  if (machine_.node().shared().layout.is_splitting())
    hangs_until_ = 0;
  for (const auto which : node_storage::all_work) {
    worked |= !hangs(which) && machine_.step(which);
    if (machine_.has_failed()) {
      crash_node();
      return true;
    }
  }
  return worked;
}

void simulation::work_until_idle() {
  // A few idle rounds: credit and what was retired need turns to pass.
  for (int idle = 0, rounds = 0; idle < 4 && seen_.sound(); ++rounds) {
    idle = settle_round() ? 0 : idle + 1;
    if (rounds == 100'000)
      throw std::runtime_error("the node never becomes idle");
  }
}

void simulation::await_checkpoint() {
  const auto due = machine_.elapsed() + checkpoint_wait;
  while (machine_.elapsed() < due && seen_.sound()
         && std::ranges::any_of(crowd_.all(), [](const auto& x) {
              return x->awaits_pubcomp_after_resume();
            })) {
    machine_.pass(due - machine_.elapsed());
    seen_.time = machine_.elapsed();
    work_until_idle();
  }
}

void simulation::settle() {
  note("settle");
  work_until_idle();
  await_checkpoint();
  if (!seen_.sound())
    return;
  for (auto& x : crowd_.all())
    x->node_is_idle();
  seen_.node_is_idle();
}

void simulation::advance(milliseconds time) {
  const auto target = machine_.elapsed() + time;
  settle();
  while (machine_.elapsed() < target && seen_.sound()) {
    machine_.pass(target - machine_.elapsed());
    seen_.time = machine_.elapsed();
    settle();
  }
}

/// Whoever has a session that lasts comes back, acknowledges, and waits for
/// wills and for what was delayed.
void simulation::quiet() {
  note("quiet");
  hangs_until_ = 0;
  if (auto* group = crowd_.backend_group(); group != nullptr && chance(30))
    group->work_shift({.advance = [this](milliseconds time) { advance(time); },
                       .has_trial = [this] { return machine_.has_trial(); }});
  if (auto* doors = crowd_.doors(); doors != nullptr && chance(30))
    doors->work_shift([this](milliseconds time) {
      ++seen_.now;
      advance(time);
    });
  for (int round = 0; round < 3; ++round) {
    crowd_.everybody_comes();
    settle();
  }
  for (const auto due = machine_.elapsed() + trial_max;
       machine_.elapsed() < due && seen_.sound() && machine_.has_trial();)
    advance(1s);
  advance(7s);
  if (!seen_.sound())
    return;
  seen_.check_quiet();
  check_ledger();
}

/// [I11]: each side is counted where it happens, none is derived; and what
/// clients counted is the same, or more where connections broke.
void simulation::check_ledger() {
  const auto all = machine_.numbers();
  const auto of = [&](std::string_view dotted) {
    for (std::size_t i = 0; i < all.counters.size(); ++i)
      if (actors::counter_descriptions[i].dotted == dotted)
        return all.counters[i];
    throw std::runtime_error("no counter " + std::string{dotted});
  };
  const auto began = of("delivery.routed") + of("delivery.resumed");
  auto ended = of("messages.acked") + of("messages.qos0.sent")
               + of("delivery.handed_over") + of("delivery.suspended")
               + static_cast<std::uint64_t>(all.in_flight + all.queued);
  for (const auto& x : actors::counter_descriptions)
    if (x.dotted.starts_with("delivery.dropped."))
      ended += of(x.dotted);
  const auto received = of("messages.received");
  const auto accounted =
    of("messages.qos2.duplicates") + of("messages.publish.routed")
    + of("messages.dropped.no_subscribers") + of("messages.publish.refused");
  client::counts theirs;
  for (const auto& x : crowd_.all()) {
    theirs.publishes += x->numbers.publishes;
    theirs.acks += x->numbers.acks;
    theirs.got += x->numbers.got;
    theirs.lost |= x->numbers.lost;
  }
  const auto compare = [&](const char* what, std::uint64_t a, std::uint64_t b,
                           bool may_exceed = false) {
    if (a == b || (may_exceed && a < b))
      return;
    seen_.violated("I11", std::string{what} + ": " + std::to_string(a) + " and "
                            + std::to_string(b));
  };
  compare("deliveries begun and ended", began, ended);
  compare("messages taken and accounted for", received, accounted);
  compare("messages taken and published", received, theirs.publishes,
          theirs.lost);
  compare("acknowledgements taken and sent",
          of("messages.acked") + of("packets.puback.missed")
            + of("packets.pubcomp.missed"),
          theirs.acks, theirs.lost);
  compare("messages got and sent", theirs.got,
          of("messages.qos0.sent") + of("messages.qos1.sent")
            + of("messages.qos2.sent") + of("messages.resent"),
          theirs.lost);
}

run_result simulate(const run_options& options) {
  return simulation{options}.run();
}

} // namespace troupe::simulator
