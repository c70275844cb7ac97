// Nodes die at each step of raising data from before the oldest version.

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/shard_actor.hpp"
#include "tests/simulator/cluster/nodes.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>
#include <functional>

BOOST_AUTO_TEST_SUITE(raise_test)

using namespace troupe::simulator;
using troupe::base::oldest_cluster_version;

namespace {

/// Three nodes whose shards and metadata have the first cluster version.
class old_cluster {
public:
  explicit old_cluster(std::uint32_t seed)
    : random_(seed),
      all(random_,
          {.settings_differ = false, .version = oldest_cluster_version}) {
    for (std::uint32_t node = 0; node < nodes::count; ++node)
      all.start(node);
  }

  /// What the node has applied of the raise: each shard's version, the target,
  /// each shard's confirmation, and the active version.
  unsigned steps_on(std::uint32_t node) {
    const auto& shared = all.on(node).node().shared();
    const auto record = troupe::actors::read_version_record(shared);
    unsigned taken = (record.target >= oldest_cluster_version ? 1 : 0)
                     + (record.active >= oldest_cluster_version ? 1 : 0);
    for (std::uint16_t i = 0; i < nodes::shards; ++i) {
      const auto version = shared.shard_actors[i]->state().cluster_version();
      taken += version >= oldest_cluster_version ? 1 : 0;
      taken += shared.records.find(troupe::shard::shard_version_key(i)) ? 1 : 0;
    }
    return taken;
  }
  static constexpr unsigned steps = 2 * nodes::shards + 2;

  /// Stops in the round in which `holds` becomes true.
  void run_until(const std::function<bool()>& holds) {
    const auto deadline = all.elapsed() + std::chrono::minutes{1};
    while (!holds()) {
      BOOST_REQUIRE(all.elapsed() < deadline);
      if (all.work())
        continue;
      all.watch();
      BOOST_REQUIRE_MESSAGE(all.wrong().empty(), all.wrong());
      all.pass(std::chrono::milliseconds{100});
      for (std::uint32_t node = 0; node < nodes::count; ++node)
        if (all.given_up(node)) {
          all.crash(node, true);
          all.start(node);
        }
    }
  }

  /// Runs until every node that is up has taken all steps and serves.
  void finish() {
    run_until([this] {
      return std::ranges::all_of(std::array{0U, 1U, 2U}, [this](auto node) {
        return !all.up(node) || (all.listens(node) && steps_on(node) == steps);
      });
    });
  }

  void compare_replicas() {
    const auto quiet_at = all.elapsed() + std::chrono::seconds{2};
    run_until([&] { return all.elapsed() >= quiet_at && all.settled(); });
    all.compare();
    BOOST_TEST(all.wrong().empty(), all.wrong());
  }

private:
  random_source random_;

public:
  nodes all;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_majority_finishes_whichever_node_dies_at_any_step) {
  const auto seed = troupe::test::test_seed();
  for (std::uint32_t victim = 0; victim < nodes::count; ++victim)
    for (unsigned step = 0; step <= old_cluster::steps; ++step)
      BOOST_TEST_CONTEXT("TROUPE_TEST_SEED=" << seed << ", node " << victim + 1
                                             << ", step " << step) {
        old_cluster raised{seed + step};
        BOOST_REQUIRE(raised.steps_on(victim) == 0U);
        raised.run_until([&] { return raised.steps_on(victim) >= step; });
        raised.all.crash(victim, true);
        raised.finish();
        raised.all.start(victim);
        raised.finish();
        raised.compare_replicas();
      }
}

BOOST_AUTO_TEST_CASE(the_raise_goes_on_after_all_nodes_died_at_any_step) {
  const auto seed = troupe::test::test_seed();
  for (unsigned step = 1; step <= old_cluster::steps; ++step)
    BOOST_TEST_CONTEXT("TROUPE_TEST_SEED=" << seed << ", step " << step) {
      old_cluster raised{seed + step};
      raised.run_until([&] { return raised.steps_on(step % 3) >= step; });
      for (std::uint32_t node = 0; node < nodes::count; ++node)
        raised.all.crash(node, true);
      for (std::uint32_t node = 0; node < nodes::count; ++node)
        raised.all.start(node);
      raised.finish();
      raised.compare_replicas();
    }
}

// The metadata may be ahead of a shard, for example after a recovery.
BOOST_AUTO_TEST_CASE(a_shard_has_the_oldest_version_when_it_knows_of_a_start) {
  old_cluster raised{troupe::test::test_seed()};
  const auto& shards = raised.all.on(0).node().shared().shard_actors;
  raised.run_until([&] {
    return std::ranges::all_of(shards, [](const auto* shard) {
      const bool knows_start = !shard->state().proposers().empty();
      BOOST_REQUIRE(!knows_start
                    || shard->state().cluster_version()
                         == oldest_cluster_version);
      return knows_start;
    });
  });
}

BOOST_AUTO_TEST_SUITE_END()
