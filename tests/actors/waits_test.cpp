// How other threads wait for the reactors of a running node.

#include "actors/node.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <boost/test/unit_test.hpp>

#include <atomic>
#include <stdexcept>

BOOST_AUTO_TEST_SUITE(waits_test)

using namespace troupe;
using namespace std::chrono_literals;
using actors::answer_box;
using actors::wait_limit;

namespace {

struct running_node {
  static actors::node_options options() {
    actors::node_options made;
    made.actors.reactors = 2;
    made.actors.shards = 2;
    made.actors.worker_threads = 1;
    return made;
  }
  running_node() { node.start(); }

  actors::node node{options(), [](const actors::log_line&) {}};
  actors::shared_state& shared = node.shared();
};

} // namespace

BOOST_FIXTURE_TEST_CASE(a_timeout_returns_what_has_come, running_node) {
  const answer_box<int> box{2};
  box.fill(1, 6);
  box.fill(1, 7);
  const auto began = std::chrono::steady_clock::now();
  BOOST_TEST(box.wait(shared, {5ms}) == (std::vector{0, 7}));
  BOOST_TEST((std::chrono::steady_clock::now() - began >= 5ms));
  box.fill(0, 3);
  BOOST_TEST(box.wait(shared, {0ms}) == (std::vector{3, 0}));
}

BOOST_FIXTURE_TEST_CASE(a_stop_token_ends_a_wait, running_node) {
  std::stop_source stop;
  shared.reactors[0]->post([stop]() mutable { stop.request_stop(); });
  BOOST_TEST(!answer_box<bool>{}.wait_one(shared, {1h, stop.get_token()}));
}

BOOST_FIXTURE_TEST_CASE(a_shutdown_ends_only_the_waits_that_ask_for_it,
                        running_node) {
  shared.reactors[0]->post([this] { shared.no_more_questions = true; });
  const answer_box<bool> box;
  BOOST_TEST(!box.wait_one(shared, wait_limit::or_shutdown(1h)));
  const auto began = std::chrono::steady_clock::now();
  BOOST_TEST(!box.wait_one(shared, {5ms}));
  BOOST_TEST((std::chrono::steady_clock::now() - began >= 5ms));
}

BOOST_FIXTURE_TEST_CASE(only_a_call_on_one_reactor_throws, running_node) {
  std::atomic<int> calls{0};
  const auto fail = [&](actors::reactor&) {
    ++calls;
    throw std::runtime_error{"no memory"};
  };
  BOOST_CHECK_THROW(run_on(shared, 1, fail), std::runtime_error);
  run_on_all(shared, fail);
  BOOST_TEST(calls == 3);
}

BOOST_FIXTURE_TEST_CASE(an_unanswered_request_ends_unless_it_outlasts_the_wait,
                        running_node) {
  const auto nothing = [](actors::routing_reactor&, shard::client_ref) {};
  for (const bool outlasts : {false, true}) {
    const auto answers =
      send_requests(shared, {{1, nothing, {}, outlasts}}, {1ms});
    BOOST_TEST(!answers.at(0).has_value());
    std::size_t open = 9;
    run_on(shared, 1, [&](auto& on) { open = on.questions().size(); });
    BOOST_TEST(open == (outlasts ? 1U : 0U));
  }
}

BOOST_AUTO_TEST_SUITE_END()
