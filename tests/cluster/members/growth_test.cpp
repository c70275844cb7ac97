// The data of a single node grows into a cluster.

#include "tests/cluster/members/three_nodes.hpp"
#include "tests/support/paths.hpp"

#include <boost/test/unit_test.hpp>

#include <cstdlib>

BOOST_AUTO_TEST_SUITE(growth_test)

using namespace troupe::test;

BOOST_AUTO_TEST_CASE(what_a_single_node_had_is_on_all_nodes_of_its_cluster) {
  three_nodes all{three_nodes::one_node{}, {}};
  const connect_shape away{.id = "away", .clean_start = false, .expiry = 1'000};
  auto& before = all.connect(1, away);
  all.subscribe(before, "t/#");
  before.disconnect();
  all.connect(
    1,
    {.id = "willing", .will_topic = "t/will", .will_qos = qos::at_least_once});
  auto& publisher = all.connect(1, {.id = "p"});
  publisher.publish("t/queued", "1");
  publisher.publish("t/retained", "2", {.retain = true});
  // Half done: the receiver has it, and its sender does not know.
  const connect_shape half{.id = "half", .clean_start = false, .expiry = 1'000};
  auto& sender = all.connect(1, half);
  sender.releases = false;
  const auto identifier =
    sender.publish("t/half", "3", {.qos = qos::exactly_once});
  all.advance(100ms);
  BOOST_TEST(publisher.completed == 2U);
  BOOST_TEST(sender.accepted == 1U);

  all.grow();

  auto& again = all.connect(2, half);
  BOOST_TEST(again.session_present);
  again.publish(
    "t/half", "3",
    {.qos = qos::exactly_once, .packet_identifier = identifier, .dup = true});
  all.advance(200ms);
  BOOST_TEST(again.completed == 1U);
  auto& after = all.connect(3, away);
  BOOST_TEST(after.session_present);
  all.advance(500ms);
  BOOST_TEST(after.payloads("t/queued") == std::vector<std::string>{"1"});
  BOOST_TEST(after.payloads("t/retained") == std::vector<std::string>{"2"});
  BOOST_TEST(after.payloads("t/half") == std::vector<std::string>{"3"});
  BOOST_TEST(after.payloads("t/will") == std::vector<std::string>{"gone"});
  auto& late = all.connect(3, {.id = "late"});
  all.subscribe(late, "t/retained");
  all.advance(100ms);
  BOOST_TEST(late.payloads() == std::vector<std::string>{"2"});
  // The others have joined, so it goes on without the first one.
  all.kill(1);
  auto& next = all.connect(2, {.id = "next"});
  next.publish("t/next", "4");
  all.advance(500ms);
  BOOST_TEST(next.completed == 1U);
  all.start(1);
  all.advance(3s);
  BOOST_TEST((all.rows(1) == all.rows(2)));
  BOOST_TEST((all.rows(1) == all.rows(3)));
}

/// Half of it is in its state database, half in its logs only.
BOOST_AUTO_TEST_CASE(the_data_of_released_programs_grows) {
  for (const std::string name : {"f87cd7d", "e3080a1"}) {
    const temporary_directory old;
    const auto unpack = "tar xJf " + source_path("tests/formats/data/" + name)
                        + ".tar.xz -C " + old.path().string();
    BOOST_REQUIRE(std::system(unpack.c_str()) == 0);
    three_nodes all{three_nodes::one_node{}, {}};
    all.grow(old / "data");
    for (const std::string part : {"early", "late"}) {
      auto& x = all.connect(
        3, {.id = part + "-plain", .clean_start = false, .expiry = 1'000});
      BOOST_TEST(x.session_present);
      all.advance(500ms);
      auto got = x.payloads(part + "/plain");
      BOOST_REQUIRE(got.size() >= 3U); // and some that expire, or do not
      got.resize(3);
      BOOST_TEST(got == (std::vector<std::string>{"p0", "p1", "p2"}));
      auto& late = all.connect(2, {.id = "late"});
      all.subscribe(late, part + "/kept/#");
      all.advance(200ms);
      BOOST_TEST(late.payloads(part + "/kept/1")
                 == std::vector<std::string>{"k1"});
    }
    all.advance(3s);
    BOOST_TEST((all.rows(1) == all.rows(2)));
    BOOST_TEST((all.rows(1) == all.rows(3)));
  }
}

BOOST_AUTO_TEST_SUITE_END()
