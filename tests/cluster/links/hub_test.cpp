#include "tests/cluster/links/hub_support.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <cstring>
#include <thread>

BOOST_AUTO_TEST_SUITE(hub_test)

using namespace troupe;
using namespace troupe::cluster::links;
using namespace std::chrono_literals;
using test::test_node;

BOOST_AUTO_TEST_CASE(three_nodes_find_each_other) {
  test::cluster_files files;
  test_node a{files, 1};
  test_node b{files, 2};
  test_node c{files, 3};
  test::introduce({&a, &b, &c});
  for (auto* x : {&a, &b, &c})
    for (auto* y : {&a, &b, &c})
      if (x != y)
        BOOST_TEST(x->wait_up(*y));
  for (const auto lane : {lane::consensus, lane::bulk}) {
    BOOST_TEST(a.hub->send({b.id(), lane, 7, "to b"}));
    BOOST_TEST(b.hub->send({a.id(), lane, 8, "to a"}));
  }
  BOOST_TEST(b.wait([&] { return b.received.size() == 2; }));
  BOOST_TEST(a.wait([&] { return a.received.size() == 2; }));
  BOOST_TEST((a.received[0] == test_node::message{8, "to a"}));
  BOOST_TEST(!a.hub->send({node_id{9}, lane::bulk, 1, "to nobody"}));
  BOOST_TEST(a.wait_status(
    [](const peer_status& x) {
      return x.name == "node2" && x.of[0].up && x.of[0].messages_sent == 1
             && x.of[1].messages_received == 1 && x.of[1].round_trip > 0us;
    },
    b.id()));
  // An orderly stop is told to the others.
  c.hub->stop();
  BOOST_TEST(a.wait([&] { return a.downs.size() >= 2; }));
  BOOST_TEST((a.downs[0].why == cause::stopped));
  BOOST_TEST(a.downs[0].text == "node 3 \"node3\" stops");
  BOOST_TEST(!a.hub->send({c.id(), lane::bulk, 1, "late"}));
}

BOOST_AUTO_TEST_CASE(of_two_that_dial_at_once_each_lane_keeps_one_connection) {
  test::cluster_files files;
  for (int i = 0; i < 20; ++i) {
    test_node a{files, 1};
    test_node b{files, 2};
    test::introduce({&a, &b});
    BOOST_TEST_REQUIRE(a.wait_up(b));
    BOOST_TEST_REQUIRE(b.wait_up(a));
    // What was dialed at the same time has ended when this is answered.
    a.hub->send({b.id(), lane::bulk, 1, "x"});
    BOOST_TEST(b.wait([&] { return !b.received.empty(); }));
    std::this_thread::sleep_for(20ms);
    for (auto* x : {&a, &b}) {
      const std::lock_guard lock(x->mutex);
      BOOST_TEST(x->ups == 2);
      BOOST_TEST(x->downs.empty());
    }
  }
}

BOOST_AUTO_TEST_CASE(each_thread_keeps_its_order) {
  constexpr std::uint32_t each = 20'000;
  test::cluster_files files;
  test_node b{files, 2};
  std::array<std::uint32_t, 4> next{};
  bool in_order = true;
  b.taker = [&](lane, std::uint16_t channel, bytes_view bytes) {
    std::uint32_t number = 0;
    std::memcpy(&number, bytes.data(), sizeof number);
    const std::lock_guard lock(b.mutex);
    in_order = in_order && number == next[channel]++;
    b.changed.notify_all();
    return true;
  };
  test_node a{files, 1};
  test::introduce({&a, &b});
  BOOST_TEST_REQUIRE(a.wait_up(b));
  std::vector<std::thread> threads;
  threads.reserve(next.size());
  for (std::size_t channel = 0; channel < next.size(); ++channel)
    threads.emplace_back([&, i = static_cast<std::uint16_t>(channel)] {
      std::vector<letter> turn;
      for (std::uint32_t number = 0; number < each; ++number) {
        std::string bytes(sizeof number, '\0');
        std::memcpy(bytes.data(), &number, sizeof number);
        turn.push_back({b.id(), lane::bulk, i, std::move(bytes)});
        if (turn.size() == 50)
          a.hub->send(turn);
      }
      a.hub->send(turn);
    });
  for (auto& x : threads)
    x.join();
  BOOST_TEST(b.wait([&] {
    return std::all_of(next.begin(), next.end(),
                       [](auto x) { return x == each; });
  }));
  BOOST_TEST(in_order);
}

BOOST_AUTO_TEST_CASE(bulk_data_does_not_hold_up_the_consensus_lane) {
  constexpr std::size_t size = 1'000'000;
  constexpr std::size_t count = 100;
  test::cluster_files files;
  test_node b{files, 2};
  std::size_t bulk = 0;
  b.taker = [&](lane x, std::uint16_t, bytes_view bytes) {
    if (x == lane::consensus) {
      b.hub->send({node_id{1}, x, 1, "pong"});
      return true;
    }
    const std::lock_guard lock(b.mutex);
    bulk += bytes.size();
    b.changed.notify_all();
    return true;
  };
  test_node a{files, 1};
  test::introduce({&a, &b});
  BOOST_TEST_REQUIRE(a.wait_up(b));
  BOOST_TEST_REQUIRE(b.wait_up(a));
  std::vector<letter> all;
  for (std::size_t i = 0; i < count; ++i)
    all.push_back({b.id(), lane::bulk, 1, std::string(size, 'x')});
  const auto began = std::chrono::steady_clock::now();
  BOOST_TEST(a.hub->send(all) == 0);
  // What waits behind the bulk data comes after all of it.
  std::vector<std::chrono::microseconds> times;
  const auto arrived = [&] {
    const std::lock_guard lock(b.mutex);
    return bulk == size * count;
  };
  while (!arrived()) {
    const auto sent = std::chrono::steady_clock::now();
    a.hub->send({b.id(), lane::consensus, 1, "ping"});
    BOOST_TEST_REQUIRE(
      a.wait([&] { return a.received.size() == times.size() + 1; }));
    times.push_back(std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::steady_clock::now() - sent));
  }
  const auto whole = std::chrono::duration_cast<std::chrono::microseconds>(
    std::chrono::steady_clock::now() - began);
  std::sort(times.begin(), times.end());
  BOOST_TEST_MESSAGE("100 MB in " << whole.count() << " us; " << times.size()
                                  << " round trips beside it, median "
                                  << times[times.size() / 2].count()
                                  << " us, longest " << times.back().count()
                                  << " us");
  BOOST_TEST(times.size() >= 10);
  BOOST_TEST(times[times.size() / 2].count() < whole.count() / 10);
  BOOST_TEST(a.wait([&] { return a.fulls.size() >= 2; }));
  BOOST_TEST(a.fulls.front());
  BOOST_TEST(!a.fulls.back());
}

BOOST_AUTO_TEST_CASE(a_receiver_that_is_not_done_holds_the_sender_back) {
  test::cluster_files files;
  const auto small = [](hub_options& x) {
    x.limits.window = 100'000;
    x.limits.bulk_queue_full = 100'000;
    x.bulk_queue_max = 1'000'000;
  };
  test_node b{files, 2, small};
  std::size_t held = 0;
  std::size_t count = 0;
  bool holds = true;
  b.taker = [&](lane, std::uint16_t, bytes_view bytes) {
    const std::lock_guard lock(b.mutex);
    ++count;
    b.changed.notify_all();
    if (holds)
      held += bytes.size();
    return !holds;
  };
  test_node a{files, 1, small};
  test::introduce({&a, &b});
  BOOST_TEST_REQUIRE(a.wait_up(b));
  std::size_t taken = 0;
  const auto send = [&] {
    const auto sent =
      a.hub->send({b.id(), lane::bulk, 1, std::string(10'000, 'x')});
    taken += sent ? 1 : 0;
    return sent;
  };
  // First what the receiver has room for: the queue is full when it is behind.
  while (taken < 9 && send())
    ;
  BOOST_TEST_REQUIRE(b.wait([&] { return count == 9; }));
  while (send())
    ;
  BOOST_TEST(taken >= 90); // up to `bulk_queue_max`, and what has left
  BOOST_TEST(taken <= 120);
  BOOST_TEST(a.wait([&] { return a.fulls == std::vector<bool>{true}; }));
  BOOST_TEST(b.wait([&] { return count >= 10; }));
  std::this_thread::sleep_for(50ms);
  {
    const std::lock_guard lock(b.mutex);
    BOOST_TEST(count <= 12);
    holds = false;
  }
  b.hub->release(a.id(), held);
  BOOST_TEST(b.wait([&] { return count == taken; }));
  BOOST_TEST(a.wait([&] { return a.fulls == std::vector<bool>{true, false}; }));
}

BOOST_AUTO_TEST_SUITE_END()
