// Records that all nodes share.

#include "shard/sink_names.hpp"
#include "shard/state/login_marks.hpp"
#include "tests/shard/row_store.hpp"
#include "tests/shard/test_cluster.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(records_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
const shard_options first{.shard = 0, .shards = 16};

put_record_command put(const char* key, const char* value,
                       std::uint64_t expected, std::uint32_t token = 7) {
  return {key, value, expected, token};
}
put_record_command erase(const char* key, std::uint64_t expected) {
  return {key, std::nullopt, expected, 7};
}

} // namespace

BOOST_AUTO_TEST_CASE(a_record_is_put_by_who_knows_its_revision) {
  durable_shard shard{first};
  BOOST_TEST(shard(put("a", "one", 0))
               == (lines{"record a 1 one", "put 7 done 1"}),
             each);
  // Another node was first.
  BOOST_TEST(shard(put("a", "two", 0)) == lines{"put 7 not done 1"}, each);
  BOOST_TEST(shard(put("a", "two", 1))
               == (lines{"record a 2 two", "put 7 done 2"}),
             each);
  BOOST_TEST(shard(put("a", "three", 1)) == lines{"put 7 not done 2"}, each);
  BOOST_TEST(shard.state.records().find("a")->value == "two");
  BOOST_TEST(shard.state.records().find("b") == nullptr);
}

BOOST_AUTO_TEST_CASE(nobody_is_told_where_nobody_waits_or_nothing_changes) {
  durable_shard shard{first};
  BOOST_TEST(shard(put("a", "one", 0, 0)) == lines{"record a 1 one"}, each);
  BOOST_TEST(shard(put("a", "one", put_record_command::any))
               == lines{"put 7 done 1"},
             each);
  BOOST_TEST(shard(erase("b", 0)) == lines{"put 7 done 0"}, each);
}

BOOST_AUTO_TEST_CASE(a_record_that_comes_again_has_a_revision_of_its_own) {
  durable_shard shard{first};
  shard(put("a", "one", 0));
  BOOST_TEST(shard(erase("a", 1)) == (lines{"record a gone", "put 7 done 0"}),
             each);
  BOOST_TEST(shard(put("a", "one", 0))
               == (lines{"record a 3 one", "put 7 done 3"}),
             each);
  BOOST_TEST(shard(erase("a", 1)) == lines{"put 7 not done 3"}, each);
}

BOOST_AUTO_TEST_CASE(records_are_part_of_the_state) {
  durable_shard shard{first};
  shard(put("a", "one", 0));
  shard(put("b", "", 0));
  shard(put("c", "three", 0));
  shard.snapshot();
  shard(erase("a", 1)); // in the log alone
  auto again = shard.started_again();
  const auto& all = again->state.records();
  BOOST_TEST(all.all().size() == 2U);
  BOOST_TEST(all.find("b")->value.empty());
  BOOST_TEST(all.find("c")->revision == 3U);
  again->snapshot();
  BOOST_TEST(again->started_again()->state.records().all().size() == 2U);
  BOOST_TEST((*again)(put("d", "x", 0)).back() == "put 7 done 5");
}

BOOST_AUTO_TEST_CASE(added_logins_are_reported_alone_and_stored_in_buckets) {
  durable_shard shard{first};
  constexpr auto any = put_record_command::any;
  shard(put("logins/add", "\1\1abcd\1\2efgh", any));
  shard.snapshot();
  BOOST_TEST(shard(put("logins/add", "\1\1ijklrest", any))
               == (lines{"record logins/add 2 \1\1ijklrest", "put 7 done 2"}),
             each);
  const auto again = shard.started_again();
  const auto& all = again->state.records();
  BOOST_TEST(all.find(added_logins_key) == nullptr);
  BOOST_TEST_REQUIRE(all.all().size() == 2U);
  BOOST_TEST(all.find("logins/257/new")->value == "abcdijkl");
  BOOST_TEST(all.find("logins/258/new")->revision == 1U);
}

BOOST_AUTO_TEST_CASE(holds_go_with_a_record_that_changes_whoever_crashes) {
  test_cluster shards;
  const auto rule = [](const char* value, std::uint64_t expected, bool holds) {
    auto x = put("rule", value, expected);
    auto& one = x.holds.emplace_back();
    one.client_id = sink_holder("r", "1");
    one.subscription.filter = "t/#";
    one.holds = holds;
    return x;
  };
  shards.send(0, rule("one", 0, true));
  shards.network.clear();
  shards.crash(0);
  BOOST_TEST(shards.network.size() == shards.size());
  shards.settle();
  shards.send(0, rule("two", 0, false)); // of a node that has not seen it
  BOOST_TEST(shards.outbox_size() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
