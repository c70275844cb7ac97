// Peers that die, networks that fall silent, and strangers on the port.

#include "tests/cluster/links/hub_support.hpp"
#include "tests/cluster/links/sockets.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <csignal>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

BOOST_AUTO_TEST_SUITE(hub_failures_test)

using namespace troupe;
using namespace troupe::cluster::links;
using namespace std::chrono_literals;
using test::test_node;

namespace {

/// A node in a process of its own.
class child {
public:
  child(test::cluster_files& files, std::uint64_t number) {
    int ends[2];
    BOOST_TEST_REQUIRE(::pipe(ends) == 0);
    process_ = ::fork(); // no other thread runs yet
    if (process_ == 0) {
      {
        test_node own{files, number};
        const auto port = own.hub->port();
        if (::write(ends[1], &port, sizeof port) == sizeof port)
          for (;;)
            ::pause();
      }
      ::_exit(1);
    }
    ::close(ends[1]);
    BOOST_TEST_REQUIRE(::read(ends[0], &port_, sizeof port_) == sizeof port_);
    ::close(ends[0]);
  }
  ~child() { kill(); }
  void kill() {
    if (process_ > 0) {
      ::kill(process_, SIGKILL);
      ::waitpid(std::exchange(process_, -1), nullptr, 0);
    }
  }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

private:
  pid_t process_ = -1;
  std::uint16_t port_ = 0;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_killed_process_is_known_to_be_dead_at_once) {
  test::cluster_files files;
  child peer{files, 2};
  test_node a{files, 1, [](hub_options& x) {
                x.limits.silence_max = 60s; // it is not the silence that tells
                x.limits.ping_interval = 1s;
              }};
  a.hub->set_peers({{node_id{2}, peer.address()}});
  BOOST_TEST_REQUIRE(a.wait([&] { return a.up.size() == 2; }));
  const auto killed = std::chrono::steady_clock::now();
  peer.kill();
  // An attempt may still reach the socket of a process that is just ending.
  BOOST_TEST(a.wait([&] {
    return std::any_of(
      a.unreachable.begin(), a.unreachable.end(),
      [](const auto& x) { return x.why == cause::connection_refused; });
  }));
  BOOST_TEST((std::chrono::steady_clock::now() - killed < 5s));
  // One channel may be refused before the end of the other one is noticed.
  BOOST_TEST_REQUIRE(a.wait([&] { return a.downs.size() == 2; }));
  BOOST_TEST((a.downs[0].why == cause::closed));
}

BOOST_AUTO_TEST_CASE(a_silent_network_is_noticed_by_both_within_the_time_out) {
  test::cluster_files files;
  const auto short_timeouts = [](hub_options& x) {
    x.limits.silence_max = 3s;
    x.limits.handshake_timeout = 3s;
  };
  test_node b{files, 2, short_timeouts};
  test_node a{files, 1, short_timeouts};
  test::relay network{b.hub->port()};
  a.hub->set_peers({{b.id(), network.address()}});
  BOOST_TEST_REQUIRE(a.wait_up(b));
  BOOST_TEST_REQUIRE(b.wait_up(a));
  std::this_thread::sleep_for(3'500ms); // longer than the time-out
  BOOST_TEST(a.downs.empty());
  const auto cut = std::chrono::steady_clock::now();
  network.fall_silent();
  for (auto* x : {&a, &b}) {
    BOOST_TEST_REQUIRE(x->wait([&] { return x->downs.size() == 2; }));
    BOOST_TEST((x->downs[0].why == cause::silent));
  }
  const auto took = std::chrono::steady_clock::now() - cut;
  BOOST_TEST((took > 1s));
  BOOST_TEST((took < 15s));
  // Nobody answers there now, which is no proof that the process is dead.
  BOOST_TEST(a.wait([&] { return !a.unreachable.empty(); }));
  BOOST_TEST((a.first_unreachable().why != cause::connection_refused));
}

BOOST_AUTO_TEST_CASE(strangers_are_closed_and_fill_neither_memory_nor_log) {
  test::cluster_files files;
  test_node b{files, 2, [](hub_options& x) {
                x.strangers_max = 8;
                x.limits.handshake_timeout = 1s;
              }};
  const auto port = b.hub->port();
  for (int i = 0; i < 20; ++i) {
    const test::stranger x{port};
    x.say("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    BOOST_TEST(x.is_closed_within(5));
  }
  // Half-open ones: the oldest make room, the others have their time.
  constexpr std::size_t many = 20;
  std::vector<test::stranger> idle;
  idle.reserve(many);
  for (std::size_t i = 0; i < many; ++i)
    idle.emplace_back(port);
  for (const auto& x : idle)
    BOOST_TEST(x.is_closed_within(5));
  BOOST_TEST(b.wait([&] { return !b.lines.empty(); }));
  {
    const std::lock_guard lock(b.mutex);
    BOOST_TEST(b.lines.size() <= 4); // one for each cause
  }
  // Who belongs here gets in while they try.
  idle.clear();
  for (int i = 0; i < 7; ++i)
    idle.emplace_back(port);
  test_node a{files, 1};
  test::introduce({&a, &b});
  BOOST_TEST(a.wait_up(b));
}

BOOST_AUTO_TEST_CASE(names_are_looked_up_and_bad_ones_are_named) {
  test::cluster_files files;
  test_node b{files, 2};
  test_node a{files, 1};
  // The resolver refuses an empty label without asking a name server.
  a.hub->set_peers({{b.id(), "localhost:" + std::to_string(b.hub->port())},
                    {node_id{3}, "no-such-host..invalid:7000"},
                    {node_id{4}, "no port"}});
  BOOST_TEST(a.wait_up(b));
  BOOST_TEST(a.wait_log("the name in no-such-host..invalid:7000"));
  BOOST_TEST(a.wait_log("\"no port\" is not an address: it must be HOST:PORT"));
}

BOOST_AUTO_TEST_CASE(a_peer_that_comes_back_is_connected_again) {
  test::cluster_files files;
  test_node a{files, 1};
  auto b = std::make_unique<test_node>(files, 2);
  const auto address = b->address();
  test::introduce({&a, b.get()});
  BOOST_TEST_REQUIRE(a.wait_up(*b));
  b.reset();
  BOOST_TEST_REQUIRE(a.wait([&] { return a.up.empty(); }));
  b = std::make_unique<test_node>(files, 2, [&](hub_options& x) {
    x.bind = address;
    x.own.incarnation = 2;
  });
  BOOST_TEST(a.wait_up(*b)); // it does not know a's address
  BOOST_TEST(a.wait_status(
    [](const peer_status& x) {
      return x.incarnation == 2 && x.of[0].connections == 2;
    },
    b->id()));
}

BOOST_AUTO_TEST_CASE(an_address_that_is_taken_is_named) {
  test::cluster_files files;
  test_node a{files, 1};
  const auto taken = a.address();
  BOOST_CHECK_EXCEPTION(
    (test_node{files, 2, [&](hub_options& x) { x.bind = taken; }}),
    listen_error, [&](const listen_error& e) {
      return std::string{e.what()}.find(taken + ": Address already in use")
             != std::string::npos;
    });
  BOOST_CHECK_EXCEPTION(
    (test_node{files, 2, [&](hub_options& x) { x.bind = "here"; }}),
    listen_error, [&](const listen_error& e) {
      return std::string{e.what()}.find("ADDRESS:PORT") != std::string::npos;
    });
}

BOOST_AUTO_TEST_SUITE_END()
