// Shapes of filters, and the node's set of durable wildcard filters.

#include "shard/state/wildcard_set.hpp"
#include "tests/shard/support.hpp"

#include <boost/test/unit_test.hpp>

#include <thread>

BOOST_AUTO_TEST_SUITE(wildcard_set_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

std::set<std::string> matching(const wildcard_set& filters,
                               std::string_view topic) {
  std::set<std::string> found;
  for (const auto shape : filters.match(topic)) {
    std::string filter;
    shape.append_filter(topic, filter);
    found.insert(filter);
  }
  return found;
}

std::uint64_t hash_of(std::size_t number) {
  return troupe::protocol::hash64(std::to_string(number));
}

} // namespace

BOOST_AUTO_TEST_CASE(the_hash_of_every_length_is_that_of_stored_data) {
  const std::string text = "größe/€/sensor/7/on";
  std::uint64_t hash = 0;
  for (std::size_t size = 0; size <= text.size(); ++size)
    hash = troupe::protocol::hash64(text.substr(0, size), hash);
  BOOST_TEST(hash == 0xE5B498AACD58F27EU);
}

BOOST_AUTO_TEST_CASE(a_wildcard_filter_with_a_literal_first_level_has_a_shape) {
  for (const auto* filter :
       {"a/#", "/#", "a/+", "a//+", "cmd/7/#", "cmd/+/7", "a/+/+/+/#", "$SYS/#",
        "1/2/3/4/5/6/7/8/9/10/11/+/#"})
    BOOST_TEST(shape_of(filter).has_value(), filter);
  for (const auto* filter :
       {"", "a", "a/b", "#", "+", "+/a", "+/#", "a/+/+/+/+", "a/#/+", "a/b+",
        "1/2/3/4/5/6/7/8/9/10/11/12/+"})
    BOOST_TEST(!shape_of(filter).has_value(), filter);
}

BOOST_AUTO_TEST_CASE(the_set_names_exactly_the_filters_that_match) {
  const auto seed = test_seed();
  BOOST_TEST_MESSAGE("TROUPE_TEST_SEED=" << seed);
  std::minstd_rand random{seed};
  wildcard_set filters{seed};
  std::vector<std::string> added; // some of them several times
  std::size_t matches = 0;
  for (int step = 0; step < 3'000; ++step) {
    if (added.size() > 150) {
      std::swap(added[random() % added.size()], added.back());
      filters.remove(added.back());
      added.pop_back();
    }
    filters.add(added.emplace_back(random_filter(random)));
    const auto topic = random_topic(random);
    std::set<std::string> expected;
    for (const auto& filter : added)
      if (troupe::protocol::matches(filter, topic) && shape_of(filter))
        expected.insert(filter);
    BOOST_REQUIRE_MESSAGE(matching(filters, topic) == expected,
                          topic << " at step " << step << " seed " << seed);
    matches += expected.size();
  }
  BOOST_TEST(matches > 500U);
  for (const auto& filter : added) {
    BOOST_TEST(filters.may_have(filter) == shape_of(filter).has_value());
    filters.remove(filter);
  }
  BOOST_TEST(filters.empty());
}

BOOST_AUTO_TEST_CASE(a_topic_may_have_more_levels_than_any_shape) {
  const std::string twelve = "1/2/3/4/5/6/7/8/9/10/11/+";
  wildcard_set filters;
  filters.add(twelve);
  filters.add(twelve + "/#");
  const std::string topic = "1/2/3/4/5/6/7/8/9/10/11/12";
  BOOST_TEST((matching(filters, topic) == std::set{twelve, twelve + "/#"}));
  for (const auto* more : {"/", "/13", "/13/14/15"})
    BOOST_TEST((matching(filters, topic + more) == std::set{twelve + "/#"}));
}

BOOST_AUTO_TEST_CASE(a_million_hashes_take_under_70_bytes_each) {
  constexpr std::size_t count = 1'100'000; // the tables have just doubled
  fingerprint_counts hashes;
  for (std::size_t i = 0; i < count; ++i)
    hashes.add(hash_of(i));
  BOOST_TEST(hashes.memory() < 70 * count);
  std::size_t wrong = 0;
  for (std::size_t i = 0; i < 2 * count; i += 7)
    wrong += hashes.contains(hash_of(i)) == (i < count) ? 0 : 1;
  BOOST_TEST(wrong == 0U);
}

BOOST_AUTO_TEST_CASE(removed_hashes_make_room_for_others) {
  fingerprint_counts hashes;
  for (std::size_t i = 0; i < 100'000; ++i) {
    hashes.add(hash_of(i));
    if (i >= 1'000)
      hashes.remove(hash_of(i - 1'000));
  }
  BOOST_TEST(hashes.memory() < 200'000U);
  BOOST_TEST(!hashes.contains(hash_of(98'999)));
  BOOST_TEST(hashes.contains(hash_of(99'000)));
}

BOOST_AUTO_TEST_CASE(a_count_that_overflows_never_loses_its_hash) {
  fingerprint_counts hashes;
  for (int i = 0; i < 70'000; ++i)
    hashes.add(hash_of(1));
  for (int i = 1; i < 70'000; ++i)
    hashes.remove(hash_of(1));
  BOOST_TEST(hashes.contains(hash_of(1)));
}

BOOST_AUTO_TEST_CASE(a_reader_misses_no_filter_while_the_set_changes) {
  wildcard_set filters;
  std::atomic<std::size_t> added{0};
  constexpr std::size_t count = 20'000;
  std::thread writer{[&] {
    for (std::size_t i = 0; i < count; ++i) {
      const auto number = std::to_string(i);
      filters.add("cmd/" + number + "/#");
      filters.add("cmd/+/" + number);
      added = i + 1;
      filters.remove("cmd/+/" + number);
    }
  }};
  std::size_t missed = 0;
  for (std::size_t known = 0, turn = 0; known < count; ++turn) {
    known = added;
    if (known != 0
        && !filters.may_match("cmd/" + std::to_string(turn % known) + "/on"))
      ++missed;
  }
  writer.join();
  BOOST_TEST(missed == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
