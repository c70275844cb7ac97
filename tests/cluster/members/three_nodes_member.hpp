#pragma once
// One node of `three_nodes`: its storage, its actors and its peer messages.

#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <map>
#include <set>

namespace troupe::test {

struct three_nodes::member final : cluster::members::post {
  member(three_nodes& in, std::uint32_t which) : all(in), number(which) {}

  void send(std::vector<cluster::links::letter>& letters) override {
    if (killed)
      return;
    for (const auto& x : letters) {
      ++all.sent_[cluster::members::kind_in(x.channel)];
      all.members_.at(static_cast<std::size_t>(x.to) - 1)->bytes_in +=
        x.bytes.size();
    }
    for (auto& x : letters) {
      if (all.loses_ && all.loses_(number, x))
        continue;
      using cluster::members::letter_kind;
      const auto kind = cluster::members::kind_in(x.channel);
      const bool late =
        kind == letter_kind::proposal || kind == letter_kind::feed_publications;
      all.on_its_way_.push_back({static_cast<shard::node_id>(number),
                                 std::move(x),
                                 all.now_ + (late ? slow_by : 0ms)});
    }
  }

  actors::node_options options() {
    actors::node_options made;
    made.life = shard::life_of(number, ++starts);
    made.is_edge = all.is_edge(number);
    made.actors.reactors = 2;
    made.actors.shards = 4;
    made.actors.wheel_tick = 5ms;
    made.actors.match_cache = 64;
    made.actors.slice = {0us, 64};
    made.storage.emplace();
    made.storage->directory = directory.path();
    made.storage->flush_interval = 400ms;
    made.storage->cache_bytes = std::size_t{1} << 20;
    made.storage->on_failure = [](std::string_view what) {
      throw std::runtime_error("a node ends itself: " + std::string{what});
    };
    made.on_failure = made.storage->on_failure;
    made.on_given_up = [this] { given_up = true; };
    made.world.now = [this] { return all.now_; };
    made.world.connect_input = [this, life = made.life](int fd) {
      using std::chrono::floor;
      using std::chrono::milliseconds;
      const auto sent = connected_at.extract(fd);
      const auto [at, count] =
        sent ? sent.mapped() : std::pair{all.now_, ++connects};
      return net::first_input{
        floor<milliseconds>(all.now_ - at), static_cast<std::uint64_t>(life),
        floor<milliseconds>(at.time_since_epoch()), count};
    };
    made.world.wall_ms = [this] {
      return std::int64_t{1'700'000'000'000} + number * all.apart_.count()
             + std::chrono::duration_cast<std::chrono::milliseconds>(
                 all.now_.time_since_epoch())
                 .count();
    };
    made.world.random = [this] {
      return static_cast<std::uint32_t>(all.random_());
    };
    made.world.drive = [this] { return all.take_turns(); };
    if (all.configures_)
      all.configures_(number, made);
    if (all.alone_) {
      made.life = shard::node_life::alone;
      return made;
    }
    if (!made.world.agree_on_time)
      made.world.agree_on_time = [this](const shard::clock_at_start& own) {
        for (const auto& x : all.members_)
          if (x->node != nullptr)
            return x->node->storage()->times().to_stored(all.now_);
        return own.resumed();
      };
    made.world.make_log = [this](actors::log_parts&& parts) {
      auto& its = replicas[&parts.on];
      if (its == nullptr) {
        auto how = all.how_;
        how.self = node->options().life;
        if (all.shape_)
          configure_member(how, *all.shape_, number);
        for (std::uint32_t i = 1; i <= count && !all.shape_; ++i)
          if (all.survivor_ == 0 || all.survivor_ == i)
            how.voters.push_back(static_cast<shard::node_id>(i));
        its =
          std::make_unique<cluster::members::replicas>(parts.on, how, *this);
      }
      return its->make_log(std::move(parts));
    };
    return made;
  }

  void start() {
    killed = given_up = false;
    node =
      std::make_unique<actors::node>(options(), [](const actors::log_line&) {});
    if (all.shape_)
      follow_member_list(node->shared(), replicas);
    node->start();
  }

  void end() {
    paused = false; // else it would never be done
    clients.clear();
    node->stop();
    node.reset();
    replicas.clear();
  }

  three_nodes& all;
  std::uint32_t number;
  std::uint64_t starts = 0;
  bool killed = false; ///< what it does while it is taken down, nobody sees
  bool paused = false;
  bool is_cut = false;
  bool state_stalled = false;
  bool log_stalled = false;
  bool readers_stalled = false;
  bool given_up = false;
  std::chrono::milliseconds slow_by{0};
  std::size_t bytes_in = 0;
  temporary_directory directory;
  std::unique_ptr<actors::node> node;
  replicas_by_reactor replicas;
  std::vector<std::unique_ptr<client>> clients;
  std::int64_t connects = 0;
  /// By socket: when its CONNECT arrived, and the value of `connects` then.
  std::map<int, std::pair<std::chrono::steady_clock::time_point, std::int64_t>>
    connected_at;
};

} // namespace troupe::test
