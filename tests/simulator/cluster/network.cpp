#include "tests/simulator/cluster/network.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"

#include <algorithm>
#include <optional>

namespace troupe::simulator {

using namespace std::chrono_literals;
using cluster::links::bytes_view;
using cluster::links::cause;
using cluster::links::link_end;

/// One end of a stream.
struct network::side final : cluster::links::link_events {
  side(network& its_network, std::uint32_t its_node, std::uint32_t its_peer,
       link_end::role role, const cluster::links::hello& own,
       std::optional<cluster::links::pairing::place> at)
    : all(its_network),
      node(its_node),
      peer(its_peer),
      place(at),
      its(*this, all.limits_, own, role,
          role == link_end::role::dials ? cluster::links::node_id{its_peer + 1U}
                                        : cluster::links::node_id::none,
          all.now_) {}

  std::optional<cluster::links::ending>
  judge(const cluster::links::hello& theirs,
        cluster::links::hello& own) override {
    if (!cluster::links::are_one(own, theirs)) {
      all.events_.on_recovery(node, own, theirs);
      return cluster::links::compare(own, theirs,
                                     cluster::links::node_id::none);
    }
    auto& rules = all.nodes_[node].pairs[peer];
    if (!place)
      place = rules.begin(own);
    auto made = rules.judge(*place, own, theirs);
    all.close(node, peer, made.give_way);
    return made.refused;
  }
  void on_up(const cluster::links::hello& theirs) override {
    all.close(node, peer, all.nodes_[node].pairs[peer].come_up(*place, theirs));
    up = true;
    ++all.came_up;
    all.events_.on_link_up(node, peer, theirs);
  }
  bool on_message(std::uint16_t channel,
                  const troupe::base::shared_bytes& bytes) override {
    ++all.letters;
    all.events_.on_letter(node, peer, channel, bytes);
    return true;
  }
  void on_full(bool) override {}
  void on_end(const cluster::links::ending&) override {
    up = false;
    if (place)
      all.nodes_[node].pairs[peer].end(*place);
  }

  network& all;
  std::uint32_t node;
  std::uint32_t peer;
  std::optional<cluster::links::pairing::place> place;
  bool up = false;
  bool closed = false; ///< it has nothing more to do with the stream
  std::vector<std::uint8_t> coming{}; ///< was sent by the other end
  link_end its;
};

struct network::stream {
  std::array<std::unique_ptr<side>, 2> ends;
  bool broken = false;
};

network::network(random_source& random, network_events& events,
                 std::uint32_t count)
  : draws(random),
    events_(events),
    count_(count) {
  limits_.window = 1 + one_of(200'000);
  newest_cluster_.fill(7);
  for (std::uint32_t i = 0; i < count; ++i) {
    auto& own = nodes_.at(i).own;
    own.cluster = newest_cluster_;
    own.cluster_name = "simulated";
    own.node = cluster::links::node_id{i + 1U};
    own.node_name = "n" + std::to_string(i + 1);
  }
}

network::~network() = default;

// ---- processes -------------------------------------------------------------

void network::promote(std::uint32_t node) {
  auto& own = nodes_[node].own;
  own.cluster = cluster::links::promoted_from(own.cluster, own.node);
  newest_cluster_ = own.cluster;
}

void network::node_starts(std::uint32_t node) {
  auto& x = nodes_[node];
  ++x.own.incarnation;
  x.own.instance = 1 + one_of(1'000'000'000);
  x.pairs.fill(cluster::links::pairing{});
  x.next_dial = {};
  x.up = true;
  x.held = false;
}

void network::node_ends(std::uint32_t node, bool refuses) {
  nodes_[node].up = false;
  nodes_[node].refuses = refuses;
  for (auto& x : streams_)
    for (std::size_t i = 0; i < 2; ++i)
      if (x->ends[i]->node == node && !x->ends[i]->closed) {
        x->ends[i]->closed = true;
        x->ends[i]->up = false;
        x->broken |= chance(50); // what was on its way is lost, too
      }
}

void network::send(std::uint32_t from,
                   std::vector<cluster::links::letter>& all) {
  if (!nodes_[from].up)
    return;
  for (auto& x : all) {
    auto* by = find(from, static_cast<std::uint32_t>(x.to) - 1, x.lane);
    if (by != nullptr)
      by->its.send(x.channel, std::move(x.bytes));
  }
}

network::side* network::find(std::uint32_t node, std::uint32_t peer,
                             cluster::links::lane by) {
  for (auto& x : streams_)
    for (auto& end : x->ends)
      if (end->node == node && end->peer == peer && end->up
          && end->its.lane() == by)
        return end.get();
  return nullptr;
}

void network::close(std::uint32_t node, std::uint32_t peer,
                    const std::vector<cluster::links::pairing::place>& places) {
  for (const auto& place : places)
    for (auto& x : streams_)
      for (auto& end : x->ends)
        if (end->node == node && end->peer == peer && !end->closed
            && end->place == place)
          end->its.end(cause::closed, "another connection took its place");
}

// ---- streams ---------------------------------------------------------------

void network::dial(std::uint32_t from, std::uint32_t to,
                   cluster::links::lane by) {
  auto said = nodes_[from].own;
  said.lane = by;
  const auto place = nodes_[from].pairs[to].begin(said);
  auto answer = nodes_[to].own;
  answer.lane = by;
  auto made = std::make_unique<stream>();
  made->ends[0] =
    std::make_unique<side>(*this, from, to, link_end::role::dials, said, place);
  made->ends[1] = std::make_unique<side>(
    *this, to, from, link_end::role::is_dialed, answer, std::nullopt);
  streams_.push_back(std::move(made));
}

/// Carries some bytes one way, and what the receiver sees of a break.
bool network::carry(stream& x, std::size_t i, bool everything) {
  auto& from = *x.ends[i];
  auto& to = *x.ends[1 - i];
  bool moved = false;
  if (!from.closed && !nodes_[from.node].held) {
    std::vector<std::uint8_t> made;
    if (to.coming.size() < 1'000'000)
      from.its.output(made, 300'000, now_);
    to.coming.insert(to.coming.end(), made.begin(), made.end());
    moved = !made.empty();
    from.closed = from.its.has_ended() && !from.its.has_output();
  }
  if (to.closed || cut_[from.node][to.node] || nodes_[to.node].held
      || now_ < delayed_until_[from.node][to.node])
    return moved; // learns it later, or by its time-out
  if (!x.broken && !to.coming.empty()) {
    auto size = to.coming.size();
    if (slow_[from.node][to.node])
      size = std::min<std::size_t>(size, one_of(2'000));
    else if (!everything && chance(40))
      size = one_of(static_cast<std::uint32_t>(size + 1));
    if (auto& shared = lines_[to.node]; shared.bytes_per_ms != 0) {
      // Each stream leaves some of the line to the others.
      size = std::min({size, shared.credit, 100 + shared.credit / 4});
      shared.credit -= size;
    }
    const std::vector<std::uint8_t> taken{
      to.coming.begin(), to.coming.begin() + static_cast<std::ptrdiff_t>(size)};
    to.coming.erase(to.coming.begin(),
                    to.coming.begin() + static_cast<std::ptrdiff_t>(size));
    to.its.receive(taken, now_);
    moved |= size != 0;
  }
  if ((x.broken && (everything || chance(25)))
      || (!x.broken && from.closed && to.coming.empty())) {
    to.its.lost(cause::closed, "broken");
    to.closed = true;
    moved = true;
  }
  return moved;
}

bool network::carry(bool everything) {
  bool moved = false;
  for (std::size_t i = 0; i < streams_.size(); ++i)
    for (std::size_t from = 0; from < 2; ++from)
      if (everything || chance(70))
        moved |= carry(*streams_[i], from, everything);
  std::erase_if(streams_, [](const auto& x) {
    return x->ends[0]->closed && x->ends[1]->closed;
  });
  return moved;
}

void network::tick(std::chrono::milliseconds now) {
  const auto passed_ms =
    static_cast<std::size_t>((cluster::links::time_point{now} - now_) / 1ms);
  for (auto& x : lines_)
    x.credit = x.bytes_per_ms * passed_ms;
  now_ = cluster::links::time_point{now};
  for (auto& x : streams_)
    for (auto& end : x->ends)
      if (!end->closed && !nodes_[end->node].held)
        end->its.tick(now_);
  for (std::uint32_t from = 0; from < count_; ++from)
    for (std::uint32_t to = 0; to < count_; ++to)
      for (const auto by :
           {cluster::links::lane::consensus, cluster::links::lane::bulk}) {
        auto& next = nodes_[from].next_dial[to][static_cast<std::size_t>(by)];
        if (from == to || nodes_[to].is_edge || !nodes_[from].up
            || nodes_[from].held || next > now)
          continue;
        const bool under_way =
          std::any_of(streams_.begin(), streams_.end(), [&](const auto& x) {
            return std::any_of(
              x->ends.begin(), x->ends.end(), [&](const auto& end) {
                return end->node == from && end->peer == to && !end->closed
                       && !end->its.has_ended() && end->its.lane() == by
                       && (end->up || end->place);
              });
          });
        if (under_way)
          continue;
        next = now + 50ms + 1ms * one_of(500);
        if (!reaches(from, to))
          continue;
        if (nodes_[to].up)
          dial(from, to, by);
        else if (nodes_[to].refuses)
          events_.on_process_ended(from, to);
      }
}

// ---- trouble ---------------------------------------------------------------

void network::break_one() {
  if (!streams_.empty())
    streams_[one_of(static_cast<std::uint32_t>(streams_.size()))]->broken =
      true;
}

void network::heal() {
  cut_ = {};
  slow_ = {};
  lines_ = {};
  delayed_until_ = {};
}

} // namespace troupe::simulator
