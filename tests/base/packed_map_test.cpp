// The compressed map of built-in users and ACL rules.

#include "base/packed_map.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <random>

BOOST_AUTO_TEST_SUITE(packed_map_test)

using troupe::base::packed_map;

namespace {

using plain_map = std::map<std::string, std::pair<std::uint64_t, std::string>>;

plain_map unpacked(const packed_map& map) {
  plain_map all;
  for (packed_map::cursor at{map}; at; at.next()) {
    BOOST_REQUIRE(all.empty() || all.rbegin()->first < at->key);
    all[std::string{at->key}] = {at->revision, std::string{at->value}};
  }
  return all;
}

} // namespace

BOOST_AUTO_TEST_CASE(it_behaves_like_a_map_and_its_copies_stay_as_they_were) {
  std::mt19937 random{3};
  packed_map map;
  plain_map expected;
  for (unsigned round = 0; round != 8; ++round) {
    const auto copy = map;
    const auto before = expected;
    for (std::uint64_t step = 0; step != 3'000; ++step) {
      const auto key = std::to_string(random() % 1'000);
      if (random() % 8 <= round) { // The last round empties most blocks.
        map.erase(key);
        expected.erase(key);
      } else {
        const std::string value(random() % (step % 97 == 0 ? 20'000 : 200),
                                key.back());
        map.put({key, step, value});
        expected[key] = {step, value};
      }
      const auto from = std::to_string(random() % 1'000);
      const packed_map::cursor at{map, from};
      const auto next = expected.lower_bound(from);
      BOOST_REQUIRE(next == expected.end() ? !at : at.is_at(next->first));
    }
    BOOST_REQUIRE(unpacked(map) == expected);
    BOOST_REQUIRE(unpacked(copy) == before);
    packed_map received;
    for (const auto& block : map.blocks())
      received.append(*block);
    map = received;
  }
}

BOOST_AUTO_TEST_CASE(a_block_that_is_cut_off_is_refused) {
  packed_map map;
  for (int i = 0; map.blocks().size() != 2; ++i)
    map.put({std::to_string(10'000 + i), 1, "a value"});
  for (const auto& block : map.blocks())
    for (std::size_t size = 0; size != block->bytes.size(); ++size) {
      packed_map cut;
      cut.append({block->first_key, block->bytes.substr(0, size)});
      if (size != 4) // the size of an open block without entries
        BOOST_CHECK_THROW(unpacked(cut), std::runtime_error);
    }
}

BOOST_AUTO_TEST_SUITE_END()
