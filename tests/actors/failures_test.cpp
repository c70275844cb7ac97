// Exceptions at each place: one client ends and no other, or the whole process
// does, with its reason.

#include "tests/actors/manual_node.hpp"
#include "tests/actors/shapes.hpp"

#include <boost/test/unit_test.hpp>

#include <stdexcept>

BOOST_AUTO_TEST_SUITE(failures_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using texts = std::vector<std::string>;

/// Lets one thing go wrong, once.
struct faults {
  std::string place;
  std::string client;

  std::vector<std::string> reasons; ///< why the process would have ended

  troupe::actors::node_options options(std::size_t reactors,
                                       std::chrono::milliseconds delay) {
    auto made = options_with(reactors, delay);
    made.observation.slow_subs.enable = true; // else nobody looks at `fault`
    made.world.fault = [this](std::string_view at, std::string_view who) {
      if (at != place || who != client)
        return;
      place.clear();
      throw std::runtime_error("a fault of the test");
    };
    made.on_failure = [this](std::string_view what) {
      reasons.emplace_back(what);
    };
    return made;
  }
};

} // namespace

BOOST_AUTO_TEST_CASE(a_delivery_that_fails_ends_its_receiver_alone) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const auto level :
         {qos::at_most_once, qos::at_least_once, qos::exactly_once})
      for (const bool overlap : {false, true}) {
        faults x;
        manual_node node{x.options(reactors, delay)};
        auto& publisher = node.connect(0, {.id = "p"});
        std::vector<client*> readers;
        for (const auto* id : {"1", "2", "3"}) {
          readers.push_back(&node.connect(reactors - 1, {.id = id}));
          node.subscribe(*readers.back(), "t");
          if (overlap)
            node.subscribe(*readers.back(), "+");
        }
        x.client = "2";
        x.place = "delivery";
        publisher.publish("t", "a", {.qos = level});
        node.settle();
        BOOST_TEST(x.place.empty());
        BOOST_TEST(publisher.live());
        BOOST_TEST(
          (readers[1]->disconnected == reason_code::unspecified_error));
        publisher.publish("t", "b", {.qos = level});
        node.settle();
        BOOST_TEST(readers[0]->payloads() == (texts{"a", "b"}), each);
        BOOST_TEST(readers[2]->payloads() == (texts{"a", "b"}), each);
        BOOST_TEST(x.reasons.empty());
        BOOST_TEST(node.connect(0, {.id = "2"}).live());
      }
  });
}

BOOST_AUTO_TEST_CASE(a_lasting_session_misses_nothing_by_a_failure) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const auto level : {qos::at_least_once, qos::exactly_once}) {
      faults x;
      manual_node node{x.options(reactors, delay)};
      auto& publisher = node.connect(0, {.id = "p"});
      const connect_shape shape{.id = "c", .clean_start = false, .expiry = 100};
      auto& before = node.connect(reactors - 1, shape);
      node.subscribe(before, "t");
      publisher.publish("t", "a", {.qos = level});
      node.settle();
      x.client = "c";
      x.place = "delivery";
      publisher.publish("t", "b", {.qos = level});
      publisher.publish("t", "c", {.qos = level});
      node.settle();
      BOOST_TEST(publisher.live());
      BOOST_TEST(!before.live());
      BOOST_TEST(before.payloads() == texts{"a"}, each);
      auto& after = node.connect(0, shape);
      node.settle();
      BOOST_TEST(after.session_present);
      BOOST_TEST(after.payloads() == (texts{"b", "c"}), each);
      node.advance(2s);
      BOOST_TEST(node.stored() == 0);
    }
  });
}

BOOST_AUTO_TEST_CASE(a_group_gives_to_another_member_what_one_fails_to_take) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const std::uint32_t expiry : {0U, 100U}) {
      faults x;
      manual_node node{x.options(reactors, delay)};
      auto& publisher = node.connect(0, {.id = "p"});
      auto& one = node.connect(reactors - 1, {.id = "1", .expiry = expiry});
      auto& other = node.connect(0, {.id = "2", .expiry = expiry});
      node.subscribe(one, "$share/g/t");
      node.subscribe(other, "$share/g/t");
      x.client = "1";
      x.place = "delivery";
      constexpr std::size_t count = 64; // shards choose members at random
      for (std::size_t i = 0; i < count; ++i)
        publisher.publish("t", std::to_string(i));
      node.settle();
      BOOST_TEST(!one.live());
      BOOST_TEST(other.live());
      BOOST_TEST(publisher.completed == count);
      BOOST_TEST(one.got.size() + other.got.size() >= count);
    }
  });
}

BOOST_AUTO_TEST_CASE(an_event_that_fails_ends_its_client_alone) {
  on_every_shape([](std::size_t reactors, auto delay) {
    faults x;
    manual_node node{x.options(reactors, delay)};
    auto& other = node.connect(reactors - 1, {.id = "other"});
    auto& one = node.connect(reactors - 1, {.id = "one", .expiry = 100});
    x.place = "event";
    one.publish("t", "x", {.retain = true}); // its PUBACK is one
    node.settle();
    BOOST_TEST(x.place.empty());
    BOOST_TEST((one.disconnected == reason_code::unspecified_error));
    BOOST_TEST(other.live());
    node.subscribe(other, "t");
    BOOST_TEST(other.payloads() == texts{"x"}, each);
    BOOST_TEST(x.reasons.empty());
  });
}

BOOST_AUTO_TEST_CASE(a_dispatcher_or_shard_that_fails_ends_the_process) {
  for (const auto* place : {"dispatcher", "shard"}) {
    faults x;
    manual_node node{x.options(2, 0ms)};
    auto& reader = node.connect(1, {.id = "reader"});
    node.subscribe(reader, "t");
    auto& publisher = node.connect(0, {.id = "publisher"});
    x.place = place;
    publisher.publish("t", "x", {.retain = x.place == "shard"});
    node.run_until_idle();
    BOOST_REQUIRE(x.reasons.size() == 1U);
    BOOST_TEST(x.reasons[0].find("a fault of the test") != std::string::npos);
    BOOST_TEST(x.reasons[0].find(place) != std::string::npos);
  }
}

BOOST_AUTO_TEST_CASE(who_watches_a_part_hears_of_its_end) {
  faults x;
  manual_node node{x.options(1, 0ms)};
  auto ended = node.end_of_shard(0);
  BOOST_TEST((ended.wait_for(0s) == std::future_status::timeout));
  node.shut_down();
  BOOST_REQUIRE((ended.wait_for(20s) == std::future_status::ready));
  BOOST_CHECK_NO_THROW(ended.get());
}

BOOST_AUTO_TEST_SUITE_END()
