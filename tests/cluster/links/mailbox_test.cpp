#include "cluster/links/mailbox.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(mailbox_test)

using namespace troupe::cluster::links;

namespace {

constexpr node_id peer{2};

struct box {
  explicit box(const hub_options& options = {})
    : its(options, [this] { ++wakes; }) {}

  bool put(const std::string& bytes, lane x = lane::bulk) {
    return its.put({peer, x, 1, bytes});
  }
  std::vector<std::string> take() {
    std::vector<letter> all;
    its.take(all);
    std::vector<std::string> made;
    made.reserve(all.size());
    for (const auto& x : all)
      made.push_back(x.bytes);
    return made;
  }

  int wakes = 0;
  mailbox its;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_batch_wakes_the_links_once) {
  box x;
  x.its.open(peer, lane::bulk, 100);
  std::vector<letter> turn{{peer, lane::bulk, 1, "a"},
                           {node_id{3}, lane::bulk, 1, "to nobody"},
                           {peer, lane::consensus, 1, "not up"},
                           {peer, lane::bulk, 1, "b"}};
  BOOST_TEST(x.its.put(turn) == 2);
  BOOST_TEST(turn.empty());
  BOOST_TEST(x.put("c"));
  BOOST_TEST(x.wakes == 1);
  BOOST_TEST((x.take() == std::vector<std::string>{"a", "b", "c"}));
  BOOST_TEST(x.put("d"));
  BOOST_TEST(x.wakes == 2);
}

BOOST_AUTO_TEST_CASE(what_was_for_a_connection_that_ended_is_dropped) {
  box x;
  x.its.open(peer, lane::bulk, 100);
  x.its.open(peer, lane::consensus, 100);
  x.put("old");
  x.put("of the other lane", lane::consensus);
  x.its.close(peer, lane::bulk);
  BOOST_TEST(!x.put("between"));
  x.its.open(peer, lane::bulk, 100);
  x.put("new");
  BOOST_TEST(
    (x.take() == std::vector<std::string>{"of the other lane", "new"}));
}

BOOST_AUTO_TEST_CASE(too_much_or_too_long_is_refused_and_counted) {
  hub_options options;
  options.bulk_queue_max = 1'000;
  box x{options};
  x.its.open(peer, lane::bulk, 2'000);
  BOOST_TEST(!x.put(std::string(2'001, 'x')));
  BOOST_TEST(x.put(std::string(1'500, 'x'))); // nothing waits before it
  BOOST_TEST(!x.put("y"));
  x.take();
  BOOST_TEST(!x.put("y")); // it waits in the connection now
  x.its.set_waiting(peer, lane::bulk, 999);
  BOOST_TEST(x.put("y"));
  peer_status status;
  status.node = peer;
  x.its.publish({status});
  BOOST_TEST(x.its.status().at(0).of[1].messages_dropped == 3);
}

BOOST_AUTO_TEST_SUITE_END()
