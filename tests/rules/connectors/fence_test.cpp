// What the fence in a target means for a cluster.
#include "rules/connectors/database/database.hpp"
#include "rules/connectors/history_fence.hpp"
#include "rules/connectors/writer_lineage.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(fence_test)

using namespace troupe::rules::connectors;

namespace {

using stored_fence = history_fence::numbers;

constexpr std::uint64_t beginning_with(std::uint64_t generation,
                                       std::uint64_t rest = 7,
                                       std::uint64_t lineage = 0xF'EDCB'A987) {
  return lineage << troupe::base::lineage_shift
         | generation << troupe::base::generation_shift | rest;
}

struct fenced_node {
  explicit fenced_node(std::uint64_t beginning)
    : fence{
      {beginning, [this](const std::string& by) { reports.push_back(by); }},
      "pgsql:plant",
      false} {}

  std::string meets(const stored_fence& stored) {
    try {
      return fence.needs_update(stored) ? "updates" : "writes";
    } catch (const failure& failed) {
      // Any other kind could make a dead letter of the record.
      BOOST_CHECK(failed.kind == outcome::kind::unavailable);
      return "stops";
    }
  }

  std::vector<std::string> reports;
  history_fence fence;
};

stored_fence fence_of(std::uint64_t beginning) {
  return fenced_node{beginning}.fence.own();
}

std::string verdict_of(std::uint64_t beginning, const stored_fence& stored) {
  fenced_node node{beginning};
  auto verdict = node.meets(stored);
  BOOST_TEST(node.reports.empty() == (verdict != "stops"));
  return verdict;
}

BOOST_AUTO_TEST_CASE(a_later_recovery_stops_a_cluster_and_replaces_its_fence) {
  for (const std::uint64_t generation : {0U, 9U, 127U, 255U})
    for (const std::uint64_t recoveries : {1U, 2U, 127U}) {
      const auto old = beginning_with(generation);
      const auto recovered = beginning_with((generation + recoveries) % 256, 1);
      BOOST_TEST(verdict_of(old, fence_of(old)) == "writes");
      BOOST_TEST(verdict_of(old, fence_of(recovered)) == "stops");
      BOOST_TEST(verdict_of(recovered, fence_of(old)) == "updates");
    }
}

BOOST_AUTO_TEST_CASE(a_stopped_node_is_told_once_and_stays_stopped) {
  fenced_node node{beginning_with(1)};
  BOOST_CHECK_NO_THROW(node.fence.demand_current());
  for (const auto& stored :
       {fence_of(beginning_with(2)), fence_of(beginning_with(3)),
        node.fence.own(), stored_fence{}})
    BOOST_TEST(node.meets(stored) == "stops");
  BOOST_CHECK_THROW(node.fence.demand_current(), failure);
  BOOST_REQUIRE(node.reports.size() == 1);
  BOOST_TEST(node.reports[0] == "connector pgsql:plant");
}

BOOST_AUTO_TEST_CASE(two_recoveries_of_one_cluster_leave_each_other_alone) {
  const auto one = beginning_with(5, 1);
  const auto other = beginning_with(5, 2);
  BOOST_TEST(verdict_of(one, fence_of(other)) == "writes");
  BOOST_TEST(verdict_of(other, fence_of(one)) == "writes");
}

BOOST_AUTO_TEST_CASE(only_clusters_of_one_lineage_share_a_fence) {
  const fenced_node node{beginning_with(1)};
  const fenced_node recovered{beginning_with(2, 9)};
  const fenced_node stranger{beginning_with(2, 7, 0x1234)};
  BOOST_TEST(node.fence.name() == recovered.fence.name());
  BOOST_TEST(node.fence.name() != stranger.fence.name());
  BOOST_TEST(verdict_of(beginning_with(1), stranger.fence.own()) == "updates");
}

BOOST_AUTO_TEST_CASE(a_missing_or_damaged_fence_stops_nobody) {
  const auto own = beginning_with(1);
  for (const auto& stored :
       {stored_fence{}, stored_fence{""}, stored_fence(3, "0"),
        stored_fence(3, "-1"), stored_fence(3, std::string(40, '9')),
        stored_fence(4, "1")})
    BOOST_TEST(verdict_of(own, stored) == "updates");
  const auto newer = fence_of(beginning_with(2));
  for (std::size_t column = 0; column < newer.size(); ++column)
    for (std::size_t digit = 0; digit < newer[column].size(); ++digit) {
      auto changed = newer;
      changed[column][digit] ^= 1;
      BOOST_TEST(verdict_of(own, changed) == "updates");
    }
  auto moved = fence_of(own);
  moved[1] = newer[1]; // Only the checksum tells it from a recovery.
  BOOST_TEST(verdict_of(own, moved) == "updates");
}

BOOST_AUTO_TEST_CASE(the_stored_form_of_a_fence_never_changes) {
  const fenced_node node{beginning_with(0x65)};
  BOOST_TEST(fence_values(node.fence)
             == "('ee16c39c255ca84c',-1,4275878552,1984954375,461457355)");
}

BOOST_AUTO_TEST_CASE(a_recovery_skips_what_was_written_and_nothing_new) {
  constexpr std::uint64_t skipped = std::uint64_t{1} << 32U;
  writer_lineage lineage;
  lineage.begin_writer("recovered", {skipped + 4});
  std::vector<record> batch;
  batch.reserve(3);
  for (const auto sequence : {std::uint64_t{3}, std::uint64_t{4}, skipped + 5})
    batch.push_back({.at = {.sequence = sequence, .received_ms = 500},
                     .topic = {},
                     .parts = {},
                     .writers = lineage.writers_of(0, sequence)});
  const auto written_after = [&](const std::string& old_cursor) {
    cursors rows{"ab", batch};
    rows.load(std::vector<std::string>{"ab", "0", old_cursor, "0", "900"});
    return rows.advance(batch).size();
  };
  BOOST_TEST(written_after("3") == 2U);
  BOOST_TEST(written_after("9") == 1U);
  BOOST_TEST(written_after(std::to_string(2 * skipped)) == 1U);
}

} // namespace

BOOST_AUTO_TEST_SUITE_END()
