// The phases of a run in which time passes until nothing happens any more.

#include "tests/simulator/cluster/run.hpp"
#include "tests/simulator/cluster/sites.hpp"

#include <algorithm>
#include <iterator>
#include <stdexcept>

namespace troupe::simulator {

namespace {

/// The replicas of a zone's last node wait for it, because another zone would
/// get a majority. The operator therefore removes one that never returns.
void remove_lost_zones(nodes& all) {
  const auto storing = all.wanted_storing();
  for (std::uint32_t lost = 0; lost < all.size(); ++lost)
    if (all.is_abandoned(lost)
        && std::none_of(storing.begin(), storing.end(), [&](auto other) {
             return all.zone_of(other) == all.zone_of(lost);
           }))
      all.leave(lost);
}

} // namespace

bool cluster_run::work_once() {
  bool worked = nodes_.work();
  if (worked)
    notice_ends();
  worked |= crowd_.pump();
  if (fleet_)
    worked |= fleet_->pump();
  return worked;
}

void cluster_run::settle() {
  for (int idle = 0, rounds = 0; idle < 3 && seen_.sound(); ++rounds) {
    const bool worked = work_once();
    idle = worked ? 0 : idle + 1;
    if (rounds == 0 && !worked) // only time has passed
      break;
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

void cluster_run::cut_off(std::uint32_t node) {
  note_fault("node " + std::to_string(node + 1) + " is cut off");
  const bool in = chance(70);
  const bool out = !in || chance(70);
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if (i != node) {
      if (in)
        nodes_.between().cut(i, node);
      if (out)
        nodes_.between().cut(node, i);
    }
}

void cluster_run::break_for_good(std::uint32_t node, bool may_damage) {
  const auto how = one_of(4);
  if (how == 0 && nodes_.up(node)) {
    cut_off(node);
    return;
  }
  if (how == 1 && nodes_.up(node)) {
    pause(node, 1h);
    return;
  }
  if (nodes_.up(node))
    kill(node);
  if (how != 2 || !may_damage)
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
  nodes_.end_stalls();
  for (std::uint32_t i = 0; i < nodes_.size(); ++i) {
    paused_[i].reset();
    nodes_.hold(i, false);
    if (nodes_.on(i).has_failed())
      restart_after_crash(i);
    if (!nodes_.up(i) && members_.contains(i) && damaged_ != i)
      start(i);
  }
}

void cluster_run::finish_changes() {
  const auto deadline = nodes_.elapsed() + nodes::replace_after + 90s;
  // The policy takes a while to begin the next move.
  for (int calm = 0; calm < (options_.nodes.cluster ? 6 : 1) && seen_.sound();
       ++calm) {
    if (const auto what = nodes_.unfinished_change(); !what.empty()) {
      if (nodes_.elapsed() > deadline)
        return seen_.violated("live", what);
      // A removal waits while only a lost member could take a replica over, so
      // the operator removes that member too.
      if (nodes_.elapsed() > deadline - 40s && what.ends_with("joined or left"))
        for (std::uint32_t i = 0; i < nodes_.size(); ++i)
          if (nodes_.is_abandoned(i))
            nodes_.leave(i);
      remove_lost_zones(nodes_);
      calm = -1;
    } else if (!options_.nodes.cluster) {
      return;
    }
    advance(500ms);
  }
}

std::vector<std::uint32_t> cluster_run::draw_minority() {
  const auto draw = [this] {
    const auto size = static_cast<std::uint32_t>(members_.size());
    return *std::next(members_.begin(), one_of(size));
  };
  if (!sites_.active.empty()) {
    finish_changes(); // The end of a switchover sends all clients away.
    if (chance(50))
      return standby_nodes(nodes_);
  }
  const auto zone = nodes_.zone_of(draw());
  if (zone.empty() || !options_.heals || chance(60))
    return {draw()};
  finish_changes(); // during a move, a zone may have two of four voters
  std::vector<std::uint32_t> found;
  for (const auto node : members_)
    if (nodes_.zone_of(node) == zone)
      found.push_back(node);
  std::set<std::string> zones;
  for (const auto node : nodes_.wanted_storing())
    zones.insert(nodes_.zone_of(node));
  // Shard 0 has five voters, which three unequal zones may not spread.
  const auto first = nodes_.voters(0);
  const auto lost = std::count_if(first.begin(), first.end(), [&](auto node) {
    return nodes_.zone_of(node) == zone;
  });
  if (found.empty() || zones.size() < 3
      || 2 * static_cast<std::size_t>(lost) >= first.size())
    return {draw()};
  ++result_.zones_lost;
  return found;
}

void cluster_run::lose_minority() {
  ++result_.minorities;
  heal();
  if (result_.splits
      != 0) // A split waits for a node until it is declared dead.
    finish_changes();
  const auto broken = draw_minority();
  for (const auto node : broken) {
    break_for_good(node, broken.size() == 1 && options_.heals);
    note("node " + std::to_string(node + 1) + " stays broken");
    lost_.insert(node);
    cut_clients(node, 0);
  }
  for (int i = 0; i < 5; ++i) {
    const auto members_before = members_.size();
    crowd_.everybody_comes();
    advance(2s);
    // The clients of a node that was just removed need a turn to reconnect.
    if (i == 4 && members_.size() < members_before)
      --i;
  }
  for (auto& x : crowd_.all()) {
    x->check_answered();
    if (x->durable() && !x->connected())
      seen_.violated("live", x->shape().id + " is not served");
  }
  lost_.clear();
  const auto node = broken.front();
  const auto storing = nodes_.wanted_storing();
  if (options_.heals || storing.size() <= 3 || result_.abandoned != 0
      || !members_.contains(node)
      || std::find(storing.begin(), storing.end(), node) == storing.end())
    return;
  note("node " + std::to_string(node + 1) + " never returns");
  ++result_.abandoned;
  nodes_.abandon(node);
  members_.erase(node);
  if (nodes_.up(node))
    crash(node);
  // A drained node is not replaced by itself, so the operator removes it.
  if (const auto first = nodes_.leader(0);
      first
      && nodes_.on(*first).node().shared().records.find(
        cluster::members::drained_key(static_cast<shard::node_id>(node + 1))))
    nodes_.leave(node);
}

bool cluster_run::has_trial() {
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if (nodes_.runs(i) && nodes_.on(i).has_trial())
      return true;
  return false;
}

void cluster_run::work_shifts() {
  const auto end_node_of = [this](const client& x) {
    const auto node = at_[&x];
    if (chance(50))
      return kill(node);
    drain(node);
  };
  if (auto* group = crowd_.backend_group())
    group->work_shift({.advance = [this](milliseconds time) { advance(time); },
                       .has_trial = [this] { return has_trial(); },
                       .end_node_of = end_node_of,
                       .heal = [this] { heal(); }});
  if (auto* doors = crowd_.doors(); doors != nullptr && chance(60))
    doors->work_shift([this](milliseconds time) {
      ++seen_.now;
      advance(time);
    });
}

void cluster_run::quiet() {
  if (!seen_.sound())
    return;
  note("quiet");
  heal();
  if (damaged_) {
    note("it gets another disk");
    const auto node = *std::exchange(damaged_, std::nullopt);
    nodes_.replace_disk(node);
    advance(3s);
    if (members_.contains(node))
      start(node);
  }
  finish_changes();
  // The clients of a node that is gone have ended when it is declared dead.
  if (result_.removals + result_.abandoned != 0)
    advance(options_.nodes.node_timeout);
  work_shifts();
  if (fleet_)
    fleet_->check_quiet([this](milliseconds time) { advance(time); });
  for (int round = 0; round < 4; ++round) {
    crowd_.everybody_comes();
    advance(2s);
  }
  for (const auto due = nodes_.elapsed() + trial_max;
       nodes_.elapsed() < due && seen_.sound() && has_trial();)
    advance(1s);
  const auto idle = [&] {
    if (!seen_.sound())
      return;
    // A client may have connected just now, and a shard commits in rounds.
    for (int step = 0; step < 50 && !nodes_.settled(); ++step)
      advance(10ms);
    if (!nodes_.settled())
      seen_.violated("live", "the nodes have not done what they were asked");
    for (auto& x : crowd_.all())
      x->node_is_idle();
    seen_.node_is_idle();
  };
  idle();
  crowd_.everybody_comes();
  advance(7s);
  idle();
  if (!seen_.sound())
    return;
  seen_.check_quiet();
  seen_.is_disturbed = false;
  seen_.order.all_is_well(seen_.now);
  seen_.clock_step = 0ms;
  repaired_.reset();
  nodes_.compare();
  look();
}

void cluster_run::notice_ends() {
  seen_.note_gaps(nodes_.feed_gaps());
  seen_.order.note_waivers(nodes_.order_waivers());
  seen_.order.note_recalls(nodes_.recalled(), seen_.now);
  crowd_.notice_closes();
  if (fleet_)
    fleet_->pump();
  // Its Keep Alive tells a client that its node has been paused for too long.
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if ((paused_[i] || nodes_.on(i).has_stalled_reactor())
        && nodes_.is_declared_dead(i))
      cut_clients(i, 0);
}

void cluster_run::look() {
  nodes_.watch();
  if (!nodes_.wrong().empty() && seen_.sound())
    seen_.violated("replicas", nodes_.wrong());
}

} // namespace troupe::simulator
