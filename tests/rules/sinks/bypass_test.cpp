// Records pass a failing one in an SQL target, and backlogs are counted.

#include "protocol/hash.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/database/cursors.hpp"
#include "rules/sinks/delivery/backlog_counter.hpp"
#include "rules/sinks/delivery/bypass.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <deque>
#include <random>

BOOST_AUTO_TEST_SUITE(bypass_test)

using namespace troupe;
using namespace troupe::rules::sinks;
using rules::connectors::cursors;
using rules::connectors::record;

namespace {

/// A database with its cursor table.
struct cursor_table {
  /// One transaction. @returns false if it has failed.
  bool send(std::vector<record> some, bool is_ahead) {
    for (auto& one : some)
      one.is_ahead = is_ahead;
    cursors at{"0123456789abcdef", some};
    auto asked = at.select_slots("t");
    for (const auto& row : at.moved())
      asked += row.condition() + ';';
    if (const auto shard = at.shared())
      asked += shard->condition() + ';';
    for (const auto& [key, sequence] : rows)
      for (const auto& tail : {"' AND shard=" + key.second + ';',
                               std::string{"',"}, std::string{"')"}})
        if (asked.find(key.first + tail) != std::string::npos)
          at.load(std::vector<std::string>{key.first, key.second,
                                           std::to_string(sequence), "0", "0"});
    std::vector<const record*> fresh;
    if (rules::connectors::attempt([&] { fresh = at.advance(some); }).what
        != rules::connectors::outcome::kind::done)
      return false;
    for (const auto* one : fresh)
      written.push_back(one->at.sequence);
    for (const auto& row : at.moved())
      rows[{std::string{row.sink}, std::to_string(row.at.shard)}] =
        row.at.sequence;
    return true;
  }

  std::map<std::pair<std::string, std::string>, std::uint64_t> rows;
  std::vector<std::uint64_t> written;
};

struct readings {
  /// Each of 20 devices has three topics.
  readings(std::mt19937& random, std::size_t count) {
    for (std::uint64_t sequence = 1; sequence <= count; ++sequence) {
      const auto& topic =
        topics.emplace_back("atm/" + std::to_string(random() % 20) + '/'
                            + std::to_string(random() % 3));
      all.emplace_back(record{{.sequence = sequence}, topic, {}}).order_key =
        static_cast<std::uint32_t>(protocol::hash64(topic) >> 16U);
    }
  }

  std::deque<std::string> topics;
  std::vector<record> all;
};

shard_port::page page_of(std::uint64_t first, std::uint64_t up_to) {
  shard_port::page made{.up_to = up_to};
  for (auto sequence = first; sequence <= up_to; ++sequence)
    made.messages.emplace_back().position = {0, sequence};
  return made;
}

} // namespace

BOOST_AUTO_TEST_CASE(only_the_failing_topic_stays) {
  std::mt19937 random{1};
  const readings sent{random, 500};
  const auto& first = sent.all.front();
  const auto others = [&](auto member) {
    return static_cast<std::size_t>(
      std::ranges::count_if(sent.all, [&](const record& one) {
        return std::invoke(member, one) != std::invoke(member, first);
      }));
  };
  BOOST_TEST(find_passing(sent.all, {}).size() == others(&record::topic));
  BOOST_TEST(others(&record::slot) < others(&record::topic));
}

BOOST_AUTO_TEST_CASE(former_leaders_and_bypasses_write_once_and_in_order) {
  for (unsigned seed = 0; seed < 40; ++seed) {
    std::mt19937 random{seed};
    const readings sent{random, 150};
    const auto keys =
      seed % 2 == 0 ? protocol::topic_keys{} : protocol::topic_keys{{"atm/+"}};
    cursor_table table;
    for (std::size_t done = 0; done < sent.all.size();) {
      // Any leader may be at any place that the shard's cursor has reached.
      const auto batch = std::span{sent.all}.subspan(
        random() % 4 == 0 ? random() % (done + 1) : done);
      const auto slot = random() % record::slots;
      std::vector<record> some;
      for (const auto& one : find_passing(batch, keys))
        if (!keys.empty() || batch[one.place].slot() == slot
            || batch[one.place].slot() == batch.front().slot())
          some.emplace_back(batch[one.place]).passes = one.passes;
      some.resize(std::min<std::size_t>(some.size(), random() % 40));
      if (!some.empty())
        table.send(some, true);
      if (random() % 2 == 0)
        BOOST_REQUIRE(table.send({sent.all[done++]}, false));
    }
    BOOST_REQUIRE_MESSAGE(table.written.size() == sent.all.size(), seed);
    BOOST_TEST(!std::ranges::is_sorted(table.written));
    std::map<std::uint64_t, std::uint64_t> last;
    for (const auto sequence : table.written) {
      auto& before = last[keys.hash_of(sent.all[sequence - 1].topic)];
      BOOST_REQUIRE_MESSAGE(std::exchange(before, sequence) < sequence, seed);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_moved_position_or_a_deletion_costs_one_page) {
  counted_ranges ranges;
  for (std::uint64_t after = 0; after < 5'000; after += 1'000) {
    BOOST_TEST(ranges.first_gap(0) == after);
    ranges.add(after, page_of(after + 1, after + 1'000));
  }
  BOOST_TEST(ranges.count_after(0) == 5'000U);
  BOOST_TEST(ranges.first_gap(1'300) == 1'300U);
  ranges.add(1'300, page_of(1'301, 2'300));
  BOOST_TEST(ranges.count_after(1'300) == 3'700U);
  BOOST_TEST(ranges.first_gap(1'300) == 5'000U);
  ranges.add(1'300, page_of(3'501, 4'500)); // A limit has deleted the others.
  BOOST_TEST(ranges.count_after(1'300) == 1'500U);
  BOOST_TEST(ranges.first_gap(1'300) == 5'000U);
}

BOOST_AUTO_TEST_SUITE_END()
