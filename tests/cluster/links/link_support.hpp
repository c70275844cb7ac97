#pragma once
// Two ends of a link without a socket, and what they were told.

#include "cluster/links/link_end.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::test {

using bytes = std::vector<std::uint8_t>;

inline cluster::links::hello
node(std::uint64_t number, const std::string& name,
     cluster::links::lane lane = cluster::links::lane::bulk) {
  cluster::links::hello x;
  x.cluster.fill(7);
  x.cluster_name = "plant";
  x.node = cluster::links::node_id{number};
  x.node_name = name;
  x.incarnation = 1;
  x.instance = 100 + number;
  x.lane = lane;
  return x;
}

/// One end, which notes its events.
struct noted_end final : cluster::links::link_events {
  noted_end(const cluster::links::hello& who,
            cluster::links::link_end::role role,
            const cluster::links::link_limits& limits = {},
            cluster::links::node_id expected = cluster::links::node_id::none,
            cluster::links::time_point now = {})
    : its(*this, limits, who, role, expected, now) {}

  std::optional<cluster::links::ending>
  judge(const cluster::links::hello& theirs, cluster::links::hello&) override {
    return policy ? policy(theirs) : std::nullopt;
  }
  void on_up(const cluster::links::hello& theirs) override { up = theirs; }
  bool on_message(std::uint16_t channel,
                  const troupe::base::shared_bytes& x) override {
    received.emplace_back(channel, std::string{x.begin(), x.end()});
    return !holds;
  }
  void on_full(bool full) override { fulls.push_back(full); }
  void on_end(const cluster::links::ending& why) override {
    endings.push_back(why);
  }

  /// What it has to say now.
  bytes output(std::size_t room = 1'048'576,
               cluster::links::time_point now = {}) {
    bytes made;
    its.output(made, room, now);
    return made;
  }

  std::function<std::optional<cluster::links::ending>(
    const cluster::links::hello&)>
    policy;
  bool holds = false; ///< does not release messages by itself
  std::optional<cluster::links::hello> up;
  std::vector<std::pair<std::uint16_t, std::string>> received;
  std::vector<bool> fulls;
  std::vector<cluster::links::ending> endings;
  cluster::links::link_end its; ///< last: it may call the others at once
};

/// A connection that carries `at_once` bytes at a time.
struct link_pair {
  explicit link_pair(const cluster::links::hello& a = node(1, "a"),
                     const cluster::links::hello& b = node(2, "b"),
                     const cluster::links::link_limits& limits = {})
    : dialer(a, cluster::links::link_end::role::dials, limits, b.node),
      dialed(b, cluster::links::link_end::role::is_dialed, limits) {}

  /// Carries bytes until neither end has any.
  void run(std::size_t at_once = 1'048'576) {
    while (carry(dialer, dialed, at_once) | carry(dialed, dialer, at_once)) {
    }
  }
  bool carry(noted_end& from, noted_end& to, std::size_t at_once) {
    const auto all = from.output(1'048'576, now);
    for (std::size_t at = 0; at < all.size(); at += at_once)
      to.its.receive(cluster::links::bytes_view{all}.subspan(
                       at, std::min(at_once, all.size() - at)),
                     now);
    return !all.empty();
  }
  /// Lets time pass in steps of 100 ms.
  void pass(std::chrono::milliseconds time, bool connected = true) {
    for (const auto end = now + time; now < end;) {
      now += std::chrono::milliseconds{100};
      dialer.its.tick(now);
      dialed.its.tick(now);
      if (connected)
        run();
    }
  }

  cluster::links::time_point now{};
  noted_end dialer;
  noted_end dialed;
};

} // namespace troupe::test
