#include "tests/simulator/cluster/stage.hpp"

#include "shard/command.hpp"
#include "tests/simulator/cluster/sites.hpp"

#include <stdexcept>

namespace troupe::simulator {

stage::stage(std::uint32_t seed, const nodes_shape& shape)
  : draws(random_),
    random_(seed),
    nodes_(random_, shape) {
  seen_.is_member = seen_.is_disturbed = true;
  begin_again();
  advance(5s);
  finish_changes();
}

void stage::note(const std::string& text) {
  notes_.note(std::to_string(nodes_.elapsed().count()) + " ms: " + text);
}

std::string stage::report() const {
  auto text = notes_.text() + describe_sites(nodes_);
  for (const auto& line : seen_.violations)
    text += line + '\n';
  return text;
}

// ---- what happens ----------------------------------------------------------

client& stage::add(const client_shape& shape) {
  clients_.push_back({std::make_unique<client>(seen_, notes_, shape)});
  seen_.members.back().keeps_up = shape.expiry == 0;
  return *clients_.back().its;
}

void stage::dial(client& x, std::uint32_t node,
                 std::optional<std::uint32_t> will_delay) {
  note(x.shape().id + " goes to node " + std::to_string(node + 1));
  for (auto& one : clients_)
    if (one.its.get() == &x)
      one.node = node;
  x.connect(nodes_.on(node).attach(0), false, will_delay);
}

void stage::come(client& x, std::uint32_t node,
                 std::optional<std::uint32_t> will_delay) {
  dial(x, node, will_delay);
  expect(x.shape().id + " is served", [&] { return x.connected(); });
}

bool stage::same_shard(std::string_view a, std::string_view b) {
  return shard::shard_of(a, nodes::shards) == shard::shard_of(b, nodes::shards);
}

void stage::lead(std::uint32_t node, std::string_view key) {
  const auto shard = shard::shard_of(key, nodes::shards);
  for (int tries = 0; !nodes_.leads(node, shard); ++tries) {
    if (tries == 20)
      throw std::runtime_error("the node never leads the shard");
    nodes_.hand_over(node, shard);
    advance(500ms);
  }
}

std::string stage::in_another_shard(const std::string& prefix,
                                    std::string_view other) {
  for (int i = 0;; ++i)
    if (auto name = prefix + std::to_string(i); !same_shard(name, other))
      return name;
}

std::vector<std::uint32_t> stage::voters(std::string_view key) const {
  return nodes_.voters(shard::shard_of(key, nodes::shards));
}

void stage::finish_changes() {
  const auto finished = [this] { return nodes_.unfinished_change().empty(); };
  // The policy takes a while to begin the next move.
  do
    if (!wait(nodes::replace_after + 60s, finished) && sound())
      seen_.violated("live", nodes_.unfinished_change());
  while (sound() && nodes_.size() > nodes::count
         && wait(3s, [&] { return !finished(); }));
}

void stage::isolate(std::uint32_t node) {
  for (std::uint32_t other = 0; other < nodes_.size(); ++other)
    if (other != node) {
      cut(node, other);
      cut(other, node);
    }
}

void stage::cut(std::uint32_t from, std::uint32_t to) {
  note("cut from " + std::to_string(from + 1) + " to "
       + std::to_string(to + 1));
  nodes_.between().cut(from, to);
}

void stage::stall_log(std::uint32_t node, milliseconds time) {
  note("the log of node " + std::to_string(node + 1) + " stalls");
  nodes_.stall(node, actors::node_storage::work::log, time);
}

void stage::pause(std::uint32_t node, bool paused) {
  note("node " + std::to_string(node + 1) + (paused ? " stops" : " continues"));
  nodes_.hold(node, paused);
}

void stage::crash(std::uint32_t node, bool refuses) {
  note("crash node " + std::to_string(node + 1));
  for (auto& x : clients_)
    if (x.its->open() && x.node == node)
      x.its->cut(0, false);
  nodes_.crash(node, refuses);
  seen_.node_ended();
}

void stage::begin_again() {
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if (nodes_.belongs(i) && members_.insert(i).second) {
      nodes_.start(i);
    } else if (!nodes_.belongs(i) && members_.erase(i) != 0) {
      note("node " + std::to_string(i + 1) + " is no member any more");
      if (nodes_.up(i))
        crash(i, true);
      nodes_.wipe(i);
    } else if (nodes_.given_up(i)) {
      note("node " + std::to_string(i + 1) + " was given up");
      crash(i);
      nodes_.start(i);
    }
}

void stage::note_sites() {
  if (noted_sites_ == nodes_.sites())
    return;
  noted_sites_ = nodes_.sites();
  note(describe_phase(noted_sites_));
}

// ---- time ------------------------------------------------------------------

bool stage::work_once() {
  ++seen_.now;
  bool worked = nodes_.work();
  seen_.note_gaps(nodes_.feed_gaps());
  seen_.order.note_waivers(nodes_.order_waivers());
  seen_.order.note_recalls(nodes_.recalled(), seen_.now);
  for (auto& x : clients_)
    worked |= x.its->pump();
  return worked;
}

void stage::work(std::uint32_t rounds) {
  for (; rounds != 0; --rounds)
    work_once();
}

void stage::settle() {
  for (int idle = 0, rounds = 0; idle < 3 && sound(); ++rounds) {
    idle = work_once() ? 0 : idle + 1;
    if (rounds == 100'000)
      throw std::runtime_error("the nodes never become idle");
  }
  nodes_.watch();
  note_sites();
  if (!nodes_.wrong().empty() && sound())
    seen_.violated("replicas", nodes_.wrong());
}

void stage::advance(milliseconds time) {
  wait(time, [] { return false; });
}

bool stage::wait(milliseconds most, const std::function<bool()>& holds) {
  const auto target = nodes_.elapsed() + most;
  settle();
  while (!holds() && nodes_.elapsed() < target && sound()) {
    nodes_.pass(target - nodes_.elapsed());
    seen_.time = nodes_.elapsed();
    begin_again();
    settle();
  }
  return holds();
}

void stage::expect(const std::string& what,
                   const std::function<bool()>& holds) {
  if (!wait(10s, holds) && sound())
    seen_.violated("live", "it never happens that " + what);
}

void stage::end(std::uint32_t node) {
  heal();
  note("all is well again");
  for (const auto i : members_) {
    nodes_.hold(i, false);
    if (!nodes_.up(i))
      nodes_.start(i);
  }
  advance(5s);
  finish_changes();
  for (auto& x : clients_)
    if (x.its->durable() && !x.its->open() && sound())
      come(*x.its, node);
  for (int i = 0; i < 2; ++i) {
    advance(5s);
    for (auto& x : clients_)
      x.its->node_is_idle();
    seen_.node_is_idle();
  }
  if (!sound())
    return;
  seen_.check_quiet();
  nodes_.compare();
  settle();
}

} // namespace troupe::simulator
