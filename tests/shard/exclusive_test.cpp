// `$exclusive/` filters of a cluster: one client has each of them.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

#include <deque>

BOOST_AUTO_TEST_SUITE(exclusive_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

const boost::test_tools::per_element each;

client_ref at_node(std::uint32_t node) {
  return {node, 1, 0, life_of(node, 1)};
}

/// A shard of a cluster that has both the sessions and the filters, with a
/// client on each node.
struct exclusive_shard : durable_shard {
  exclusive_shard()
    : durable_shard({.shard = 0, .shards = 1, .in_cluster = true}) {
    effects.on_forward = [&](auto, forward_command&& x) {
      forwarded.emplace_back(std::move(x));
    };
    effects.on_forwarded = [](auto, auto) {};
  }

  /// An entry of that node begins.
  void begin(node_life from) {
    log_entry x;
    x.from = from;
    x.number = ++numbers[from];
    state.begin_entry(x);
  }
  void connect(std::uint32_t node, std::uint32_t expiry = 0) {
    begin(life_of(node, 1));
    (*this)(
      claim_command{text("c", node), at_node(node), false, expiry, nullptr});
  }
  /// @returns what follows when the shards have told each other.
  lines carry() {
    lines made;
    for (; !forwarded.empty(); forwarded.pop_front())
      for (auto& line : (*this)(forwarded.front()))
        made.push_back(std::move(line));
    return made;
  }
  lines take(std::uint32_t node, bool takes = true) {
    begin(life_of(node, 1));
    (*this)(exclusive_command{text("c", node), effects.grants[node - 1].epoch,
                              "a/+", takes, at_node(node), 7});
    return carry();
  }
  void subscribe(const std::string& client_id, client_ref who,
                 std::uint64_t epoch) {
    subscribe_command x{client_id, epoch, {}, true, who, 1};
    x.subscription.filter = "a/+";
    x.subscription.exclusive = true;
    (*this)(x);
    carry();
  }
  void leave(std::uint32_t node, bool lasts) {
    (*this)(
      release_command{text("c", node),
                      at_node(node),
                      effects.grants[node - 1].epoch,
                      lasts ? std::make_shared<session_record>() : nullptr,
                      1'000,
                      {}});
    carry();
  }

  std::deque<command> forwarded;
  std::map<node_life, std::uint64_t> numbers;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_filter_is_one_clients_until_its_session_ends) {
  exclusive_shard shard;
  shard.connect(1);
  shard.connect(2);
  BOOST_TEST(shard.take(1) == lines{"exclusive 1 7 a/+"}, each);
  BOOST_TEST(shard.take(2) == lines{"not exclusive 2 7 a/+"}, each);
  BOOST_TEST(shard.take(1) == lines{"exclusive 1 7 a/+"}, each);
  shard.snapshot();
  BOOST_TEST(shard.rows.exclusive.size() == 3U);
  // Who does not have it gives nothing back.
  shard.take(2, false);
  BOOST_TEST(shard.take(2) == lines{"not exclusive 2 7 a/+"}, each);
  shard.leave(1, false);
  BOOST_TEST(shard.take(2) == lines{"exclusive 2 7 a/+"}, each);
  shard.leave(2, false);
  shard.snapshot();
  BOOST_TEST(shard.rows.exclusive.empty());
}

BOOST_AUTO_TEST_CASE(a_session_without_a_client_keeps_what_it_subscribed_to) {
  exclusive_shard shard;
  shard.connect(1, 1'000);
  shard.connect(2, 1'000);
  shard.take(1); // and it leaves before it knows
  shard.leave(1, true);
  BOOST_TEST(shard.take(2) == lines{"exclusive 2 7 a/+"}, each);
  shard.subscribe("c2", at_node(2), shard.effects.grants[1].epoch);
  shard.leave(2, true);
  shard.connect(3);
  BOOST_TEST(shard.take(3) == lines{"not exclusive 3 7 a/+"}, each);
}

BOOST_AUTO_TEST_CASE(the_clients_of_a_dead_node_give_it_back) {
  exclusive_shard shard;
  shard.connect(1);
  shard.connect(2);
  shard.take(1);
  shard(node_ended_command{life_of(1, 2), {}});
  shard.carry();
  BOOST_TEST(shard.take(2) == lines{"exclusive 2 7 a/+"}, each);
}

BOOST_AUTO_TEST_CASE(a_node_that_was_alone_takes_its_filters_along) {
  exclusive_shard shard;
  shard.begin(node_life::alone);
  shard(claim_command{"old", {1, 1, 0}, false, 1'000, nullptr});
  shard.subscribe("old", {1, 1, 0}, shard.effects.grants.front().epoch);
  BOOST_TEST(shard.forwarded.empty());
  shard.effects.grants.clear();
  shard.connect(1);
  shard.carry();
  BOOST_TEST(shard.take(1) == lines{"not exclusive 1 7 a/+"}, each);
}

BOOST_AUTO_TEST_SUITE_END()
