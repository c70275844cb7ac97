// A node with threads of its own begins and ends.

#include "actors/node.hpp"
#include "actors/shards/shard_actor.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>

BOOST_AUTO_TEST_SUITE(threads_test)

using namespace troupe;

/// Also when it ends before all its parts have had a turn.
BOOST_AUTO_TEST_CASE(a_node_may_end_as_soon_as_it_has_begun) {
  for (int i = 0; i < 200; ++i) {
    actors::node_options options;
    options.actors.reactors = 1;
    options.actors.shards = 1;
    options.actors.worker_threads = 1;
    std::atomic<int> errors{0};
    actors::node node{options, [&](const actors::log_line& line) {
                        if (line.level == actors::log_level::error)
                          ++errors;
                      }};
    node.start();
    node.stop();
    // The shard has handled its exit message, and the supervisor has not taken
    // that for a failure.
    BOOST_REQUIRE(node.shared().shard_actors.at(0)->ended());
    BOOST_REQUIRE_EQUAL(errors.load(), 0);
  }
}

BOOST_AUTO_TEST_SUITE_END()
