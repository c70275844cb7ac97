#include "actors/shards/split/node_switch.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/login/gap_visit.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/shards/feed_consumer.hpp"
#include "actors/shards/shard_actor.hpp"
#include "actors/shards/split/held_work.hpp"
#include "actors/shards/split/split_opening.hpp"

#include <barrier>
#include <cassert>
#include <memory>
#include <utility>

namespace troupe::actors {

namespace {

using reactor_steps = std::vector<std::function<void(reactor&)>>;
using reactor_barrier = std::shared_ptr<std::barrier<>>;

void join_lockstep(reactor& on, const reactor_steps& steps,
                   const reactor_barrier& all) {
  on.post([&on, steps, all] {
    if (on.is_helped()) // The helping reactor could never arrive.
      return join_lockstep(on, steps, all);
    for (const auto& step : steps) {
      step(on);
      all->arrive_and_wait();
    }
  });
  on.wake(); // The caller may block before it wakes what it has gathered.
}

/// Each reactor takes each step, and does nothing else from the first one until
/// all have taken the last one.
void run_in_lockstep(shared_state& node, const reactor_steps& steps) {
  if (node.options.world.drive) {
    for (const auto& step : steps)
      for (const auto& on : node.reactors)
        step(*on);
    return;
  }
  const auto all = std::make_shared<std::barrier<>>(std::ssize(node.reactors));
  for (const auto& on : node.reactors)
    join_lockstep(*on, steps, all);
}

void for_each_live_session(reactor& on, void (session::*method)()) {
  on.clients().for_each_connection([&](connection& client) {
    if (auto* const its = client.its_session())
      client.guarded([&] { (its->*method)(); });
  });
}

} // namespace

shard_actor& node_switch::parent() const noexcept {
  return *node_.shard_actors.front();
}

// ---- events ----------------------------------------------------------------

void node_switch::follow() {
  node_.records.watch(
    std::string{shard::split_record::key},
    [this](const std::string&, const shard::shared_record* now) {
      const auto record =
        now != nullptr ? shard::split_record::parse(now->value) : std::nullopt;
      if (!record)
        return;
      if (node_.layout.first_map().count != 1)
        return node_.layout.set_cut(record->sequence, record->position);
      if (phase_ == phase::idle) {
        phase_ = phase::announced;
        record_ = *record;
        node_.layout.set_splitting(true);
        advance_soon();
      }
      if (!node_.clustered()) // In a cluster, a replica is ahead of the feed.
        delivered(now->value);
    });
}

void node_switch::delivered(std::string_view record) {
  const auto parsed = shard::split_record::parse(record);
  if (!parsed || !parsed->is_done() || node_.layout.first_map().count != 1
      || std::exchange(is_cut_, true))
    return;
  record_.sequence = parsed->sequence;
  record_.position = parsed->position;
  heritage_ = {parent().incarnations(), parent().clock()};
  advance_soon();
}

void node_switch::allow() {
  --postponed_;
  if (node_.layout.is_splitting())
    node_.reactors.front()->post([this] { advance(); });
}

void node_switch::note_lost_fences() noexcept {
  has_lost_fences_ = has_lost_fences_ || node_.layout.sequence() != 0;
}

bool node_switch::begin_query() noexcept {
  if (phase_ >= phase::ready)
    return false;
  ++open_queries_;
  return true;
}

void node_switch::end_query() {
  assert(open_queries_ != 0);
  --open_queries_;
  advance_soon();
}

void node_switch::advance_soon() {
  if (phase_ == phase::idle || phase_ == phase::opening
      || std::exchange(is_due_, true))
    return;
  node_.reactors.front()->post([this] {
    is_due_ = false;
    advance();
  });
}

void node_switch::advance() {
  if (node_.stopping.load() || !parent().has_begun())
    return;
  // An early claim is finished by notes that must still reach shard 0.
  if (phase_ == phase::announced && postponed_.load() == 0
      && (is_cut_ || !node_.clustered()
          || !parent().consumer().claims().is_busy())) {
    phase_ = phase::switching;
    switch_reactors();
  } else if (is_cut_ && (phase_ == phase::draining || phase_ == phase::ready)) {
    phase_ = phase::opening;
    open();
  } else if (phase_ == phase::draining && open_queries_ == 0
             && parent().is_drained()) {
    phase_ = phase::ready;
    node_.records.put(std::string{shard::split_record::ready_key},
                      std::string{}, shard::put_record_command::any, {});
  }
}

// ---- the switch ------------------------------------------------------------

void node_switch::switch_reactors() {
  const auto finish_old_work = [](reactor& on) {
    on.outboxes().for_shard(0).hurries = true;
    on.outboxes().send();
  };
  const auto change_map = [this](reactor& on) {
    if (on.index() == 0)
      switch_node();
  };
  const auto follow_map = [this](reactor& on) { switch_clients(on); };
  // Shard 0 gets the last old commands, and the others get their routes.
  const auto take_batches = [this](reactor& on) {
    for (auto* actor : node_.shard_actors)
      if (&actor->here() == &on)
        actor->handle_mail();
    if (on.index() != 0)
      return;
    on.post([this] { // It follows the queries that the reactors have posted.
      phase_ = phase::draining;
      advance();
    });
  };
  run_in_lockstep(node_,
                  {finish_old_work, change_map, follow_map, take_batches});
}

void node_switch::switch_node() {
  auto& dials = node_.options.actors;
  dials.shards = record_.shards;
  dials.topic_keys = protocol::topic_keys{record_.topic_keys};
  for (const auto& on : node_.reactors)
    on->begin_switch();
  for (std::uint16_t number = 1; number < record_.shards; ++number) {
    add_shard_actor(node_).await_split();
    // Until a shard knows better, it may have whatever shard 0 has or gets.
    node_.retained_in_shard[number].store(1);
    node_.event_groups[number].store(node_.event_groups.front().load());
  }
  for (auto* actor : node_.shard_actors)
    actor->hold_work();
  node_.layout.switch_to({dials.shards, dials.topic_keys});
  node_.log({.cause = "split.switch",
             .text = "this node holds its clients' requests back until all "
                     "nodes are ready and the shard is split",
             .always = true});
}

void node_switch::switch_clients(reactor& on) const {
  assert(on.dials().shards == record_.shards);
  for_each_live_session(on, &session::switch_shards);
  on.outboxes().send();
}

// ---- after the cut ---------------------------------------------------------

void node_switch::open() {
  node_.layout.set_cut(record_.sequence, record_.position);
  auto& home = parent().here();
  const auto left = std::make_shared<std::size_t>(node_.reactors.size());
  const auto arrive = [this, left] {
    if (--*left == 0)
      open_split_shards(node_, [this] { release(); });
  };
  // No message of a new shard may overtake one from before the cut.
  for (const auto& each : node_.reactors)
    run_after_deliveries(home, *each, [&home, on = &*each, arrive] {
      on->end_switch();
      for_each_live_session(*on, &session::follow_cut);
      on->outboxes().send();
      home.post(arrive);
    });
}

void node_switch::release() {
  std::vector<split_share> shares(record_.shards);
  parent().divide_clients(shares);
  const auto left = std::make_shared<std::atomic<std::size_t>>(shares.size());
  for (auto* actor : node_.shard_actors)
    actor->here().post([this, actor, left, fences_all = has_lost_fences_,
                        share = std::make_shared<split_share>(
                          std::move(shares[actor->number()]))] {
      if (!node_.clustered() && actor->number() != 0)
        node_.retained_in_shard[actor->number()].fetch_sub(1);
      actor->release_work(*share, fences_all);
      if (--*left != 0)
        return;
      node_.layout.set_splitting(false);
      node_.log({.cause = "split.open",
                 .text = "this node uses the shards of the split",
                 .always = true});
    });
}

} // namespace troupe::actors
