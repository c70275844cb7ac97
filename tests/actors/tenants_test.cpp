#include "actors/tenants/tenant_table.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(tenants_test)

namespace {

using namespace std::chrono_literals;
using troupe::actors::tenant_limits;
using troupe::actors::tenant_member;
using troupe::actors::tenant_state;
using troupe::actors::tenant_table;

constexpr tenant_state::time_point tenant_start{1h};

} // namespace

BOOST_AUTO_TEST_CASE(the_sessions_of_a_tenant_are_the_sum_of_all_shards) {
  tenant_table table;
  table.set_stored_sessions(0, {{"a", 2}, {"b", 1}}); // before the records
  BOOST_TEST(!table.find("a"));
  table.configure("a", tenant_limits{}, tenant_start);
  table.set_stored_sessions(1, {{"a", 3}});
  BOOST_TEST(table.stats("a").sessions == 5U);
  table.set_stored_sessions(0, {{"b", 4}});
  BOOST_TEST(table.stats("a").sessions == 3U);
  BOOST_TEST(table.stats("b").sessions == 4U);
  table.configure("a", std::nullopt, tenant_start);
  BOOST_TEST(table.all_stats().empty());
  BOOST_TEST(table.stats("a").sessions == 3U); // The deletion waits for these.
}

BOOST_AUTO_TEST_CASE(an_unanswered_claim_takes_a_place_of_its_tenant) {
  using room = tenant_member::room;
  tenant_table table;
  table.configure("a", tenant_limits{1}, tenant_start);
  tenant_member second{table.find("a")};
  {
    tenant_member first{table.find("a")};
    BOOST_TEST((first.reserve_session() == room::reserved));
    BOOST_TEST((first.reserve_session() == room::reserved));
    BOOST_TEST((second.reserve_session() == room::none));
    first.connect(false);
    BOOST_TEST((second.reserve_session() == room::none));
  }
  BOOST_TEST(table.stats("a").connections == 0U);
  BOOST_TEST((second.reserve_session() == room::reserved));
}

BOOST_AUTO_TEST_CASE(the_publishers_of_a_tenant_wait_one_behind_the_other) {
  tenant_state state{"a"};
  state.configure(tenant_limits{std::nullopt, {2, 1s}, {1'000, 1s}},
                  tenant_start);
  for (const auto wait : {0ms, 0ms, 500ms, 1'000ms})
    BOOST_TEST((state.charge(1, 10, tenant_start) == tenant_start + wait));
  // A message that is larger than the bucket passes, and the next one pays.
  const auto later = tenant_start + 1h;
  BOOST_TEST((state.charge(1, 3'000, later) == later));
  BOOST_TEST((state.charge_if_ready(1, 1, later) == later + 2'001ms));
  BOOST_TEST((state.charge(1, 1, later) == later + 2'001ms));
}

BOOST_AUTO_TEST_SUITE_END()
