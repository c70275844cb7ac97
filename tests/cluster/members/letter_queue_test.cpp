#include "cluster/members/letter_queue.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(letter_queue_test)

using namespace troupe::cluster;
using links::lane;

namespace {

constexpr links::node_id second_node{2};
constexpr links::node_id third_node{3};

std::string due_letters(members::letter_queue& queue) {
  std::vector<links::letter> out;
  queue.take_due(out);
  std::string all;
  for (const auto& one : out)
    all += one.bytes;
  return all;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_message_that_may_wait_leaves_before_the_next_one) {
  members::letter_queue queue;
  queue.add({second_node, lane::consensus, 0, "a"}, true);
  queue.add({third_node, lane::consensus, 0, "b"}, true);
  BOOST_TEST(due_letters(queue) == "");
  queue.add({second_node, lane::consensus, 0, "c"});
  queue.add({third_node, lane::bulk, 0, "d"});
  BOOST_TEST(due_letters(queue) == "acd");
  std::vector<links::letter> rest;
  queue.take_all(rest);
  BOOST_TEST((rest.size() == 1 && rest[0].bytes == "b"));
}

BOOST_AUTO_TEST_SUITE_END()
