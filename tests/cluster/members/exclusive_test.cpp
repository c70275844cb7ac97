// `$exclusive/` filters: one client has each, on whatever node it is.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(exclusive_test)

using namespace troupe::test;
using troupe::actors::node_options;

namespace {

const auto each = boost::test_tools::per_element();
constexpr auto taken = troupe::protocol::reason_code::quota_exceeded;

void allow_exclusive(std::uint32_t /*node*/, node_options& to) {
  to.mqtt.exclusive_subscription = true;
}

/// Whether the client has the filter then.
bool takes(three_nodes& all, client& x, const std::string& filter) {
  const auto before = x.subacks.size();
  x.subscribe(filter);
  all.advance(500ms);
  BOOST_REQUIRE_EQUAL(x.subacks.size(), before + 1);
  if (x.subacks.back() == taken)
    return false;
  BOOST_TEST((x.subacks.back() < taken));
  return true;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_second_client_on_another_node_is_refused) {
  for (const std::uint32_t expiry : {0U, 100U}) {
    three_nodes all{{}, 0ms, allow_exclusive};
    auto& a = all.connect(1, {.id = "a", .expiry = expiry});
    auto& b = all.connect(2, {.id = "b", .expiry = expiry});
    auto& p = all.connect(3, {.id = "p"});
    BOOST_TEST(takes(all, a, "$exclusive/e"));
    BOOST_TEST(!takes(all, b, "$exclusive/e"));
    BOOST_TEST(takes(all, a, "$exclusive/e")); // it may change its options
    p.publish("e", "1");
    all.advance(200ms);
    BOOST_TEST(a.payloads() == std::vector<std::string>{"1"}, each);
    BOOST_TEST(b.got.empty());
    // It is given back by UNSUBSCRIBE,
    a.unsubscribe("$exclusive/e");
    all.advance(200ms);
    BOOST_TEST(takes(all, b, "$exclusive/e"));
    BOOST_TEST(!takes(all, a, "$exclusive/e"));
    p.publish("e", "2");
    all.advance(200ms);
    BOOST_TEST(a.got.size() == 1U);
    BOOST_TEST(b.payloads() == std::vector<std::string>{"2"}, each);
    // and when the session ends, which lasts longer than the connection or not.
    b.disconnect();
    all.advance(200ms);
    BOOST_TEST(takes(all, a, "$exclusive/e") == (expiry == 0));
    all.advance(101s);
    BOOST_TEST(takes(all, a, "$exclusive/e"));
    all.advance(3s);
    BOOST_TEST((all.rows(1) == all.rows(2)));
    BOOST_TEST((all.rows(1) == all.rows(3)));
  }
}

BOOST_AUTO_TEST_CASE(of_clients_that_ask_at_once_one_has_it) {
  three_nodes all{{}, 0ms, allow_exclusive};
  std::vector<client*> both;
  for (std::uint32_t node = 1; node <= 2; ++node)
    both.push_back(&all.connect(node, {.id = "c" + std::to_string(node)}));
  for (auto* x : both)
    x->subscribe("$exclusive/e");
  all.advance(500ms);
  std::size_t refused = 0;
  for (const auto* x : both) {
    BOOST_REQUIRE_EQUAL(x->subacks.size(), 1U);
    refused += x->subacks.front() == taken ? 1 : 0;
  }
  BOOST_TEST(refused == 1U);
  all.connect(3, {.id = "p"}).publish("e", "x");
  all.advance(200ms);
  BOOST_TEST(both[0]->got.size() + both[1]->got.size() == 1U);
}

// Without waiting for SUBACK.
BOOST_AUTO_TEST_CASE(who_takes_it_back_at_once_does_not_have_it) {
  three_nodes all{{}, 0ms, allow_exclusive};
  auto& a = all.connect(1, {.id = "a"});
  auto& b = all.connect(2, {.id = "b"});
  a.subscribe("$exclusive/e");
  a.unsubscribe("$exclusive/e");
  all.advance(500ms);
  BOOST_TEST(takes(all, b, "$exclusive/e"));
  all.connect(3, {.id = "p"}).publish("e", "x");
  all.advance(200ms);
  BOOST_TEST(a.got.empty());
  BOOST_TEST(b.got.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_dead_nodes_clients_give_it_back) {
  three_nodes all{{}, 0ms, allow_exclusive};
  auto& x = all.connect(1, {.id = "x"});
  BOOST_TEST(takes(all, x, "$exclusive/e"));
  const connect_shape lasts{
    .id = "lasts", .clean_start = false, .expiry = 1'000};
  BOOST_TEST(takes(all, all.connect(1, lasts), "$exclusive/f"));
  all.kill(1);
  all.advance(2s);
  all.give_up(1);
  all.advance(1s);
  auto& y = all.connect(2, {.id = "y"});
  BOOST_TEST(takes(all, y, "$exclusive/e"));
  BOOST_TEST(!takes(all, y, "$exclusive/f")); // its session is there still
  auto& back = all.connect(3, lasts);
  BOOST_TEST(back.session_present);
  all.connect(2, {.id = "p"}).publish("f", "1");
  all.advance(200ms);
  BOOST_TEST(back.payloads() == std::vector<std::string>{"1"}, each);
}

BOOST_AUTO_TEST_CASE(what_a_single_node_has_given_away_stays_so) {
  three_nodes all{three_nodes::one_node{}, {}, allow_exclusive};
  auto& x =
    all.connect(1, {.id = "away", .clean_start = false, .expiry = 1'000});
  BOOST_TEST(takes(all, x, "$exclusive/e"));
  x.disconnect();
  all.advance(100ms);
  all.grow();
  BOOST_TEST(!takes(all, all.connect(3, {.id = "y"}), "$exclusive/e"));
}

BOOST_AUTO_TEST_SUITE_END()
