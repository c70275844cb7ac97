#include "cluster/links/pairing.hpp"
#include "tests/cluster/links/link_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(pairing_test)

using namespace troupe;
using namespace troupe::cluster::links;
using test::node;

namespace {

/// A node that decides as hubs do.
struct player {
  explicit player(const hello& who) : own(who) {}

  hello dial() {
    auto said = own;
    last = rules.begin(said);
    return said;
  }
  pairing::verdict answers(const hello& theirs, hello& said) {
    said = dial();
    return rules.judge(last, said, theirs);
  }

  hello own;
  pairing rules;
  pairing::place last;
};

constexpr pairing::place first{lane::bulk, 1};
constexpr pairing::place second{lane::bulk, 2};

} // namespace

BOOST_AUTO_TEST_CASE(of_two_that_dial_at_once_one_connection_survives) {
  player low{node(1, "a")};
  player high{node(2, "b")};
  const auto from_low = low.dial();
  const auto from_high = high.dial();
  hello low_answers;
  hello high_answers;
  BOOST_TEST(!low.answers(from_high, low_answers).refused);
  BOOST_TEST(!high.answers(from_low, high_answers).refused);
  // Both have accepted the other's, and now read the answers.
  const auto its_own = low.rules.judge(first, from_low, high_answers);
  BOOST_TEST_REQUIRE(its_own.refused.has_value());
  BOOST_TEST((its_own.refused->why == cause::duplicate));
  BOOST_TEST(!high.rules.judge(first, from_high, low_answers).refused);
  BOOST_TEST(high.rules.come_up(first, low_answers).empty());
  BOOST_TEST(low.rules.come_up(second, from_high).empty());
}

BOOST_AUTO_TEST_CASE(a_connection_that_the_peer_has_closed_gives_way_at_once) {
  player low{node(1, "a")};
  player high{node(2, "b")};
  hello answer;
  BOOST_TEST(!low.answers(high.dial(), answer).refused);
  low.rules.come_up(first, high.own);
  high.rules.end(first); // low has not seen it yet
  const auto made = low.answers(high.dial(), answer);
  BOOST_TEST(!made.refused);
  BOOST_TEST((made.give_way == std::vector{first}));
}

BOOST_AUTO_TEST_CASE(lanes_do_not_rival) {
  player low{node(1, "a")};
  player high{node(2, "b")};
  hello answer;
  BOOST_TEST(!low.answers(high.dial(), answer).refused);
  low.own.lane = high.own.lane = lane::consensus;
  BOOST_TEST(!low.answers(high.dial(), answer).refused);
  BOOST_TEST(low.rules.has(lane::bulk));
  BOOST_TEST(low.rules.has(lane::consensus));
}

BOOST_AUTO_TEST_CASE(a_node_that_has_started_anew_replaces_itself) {
  player own{node(2, "b")};
  auto peer = node(1, "a");
  peer.attempt = peer.oldest_attempt = 1;
  hello answer;
  BOOST_TEST(!own.answers(peer, answer).refused);
  own.rules.come_up(first, peer);
  peer.incarnation = 2;
  peer.instance = 55;
  peer.lane = own.own.lane = lane::consensus;
  const auto made = own.answers(peer, answer);
  BOOST_TEST(!made.refused);
  BOOST_TEST(
    (made.give_way == std::vector{first})); // in the other lane as well
  // What is left of the earlier start is a ghost.
  peer.incarnation = 1;
  const auto ghost = own.answers(peer, answer);
  BOOST_TEST_REQUIRE(ghost.refused.has_value());
  BOOST_TEST((ghost.refused->why == cause::older_incarnation));
  BOOST_TEST(ghost.refused->text.find("number 2") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(what_was_seen_in_an_earlier_life_counts) {
  player own{node(2, "b")};
  own.rules = pairing{7};
  auto peer = node(1, "a");
  peer.incarnation = 6;
  hello answer;
  BOOST_TEST(own.answers(peer, answer).refused.has_value());
  peer.incarnation = 7;
  BOOST_TEST(!own.answers(peer, answer).refused.has_value());
}

BOOST_AUTO_TEST_CASE(two_processes_of_one_start_are_clones) {
  player own{node(2, "b")};
  hello answer;
  auto peer = node(1, "a");
  BOOST_TEST(!own.answers(peer, answer).refused);
  peer.instance = 55;
  const auto made = own.answers(peer, answer);
  BOOST_TEST_REQUIRE(made.refused.has_value());
  BOOST_TEST((made.refused->why == cause::clone));
  BOOST_TEST(made.refused->text.find("Stop one") != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
