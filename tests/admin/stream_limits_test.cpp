// How much of the disk a stream may reserve.
#include "admin/operations/messages/stream_limits.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(stream_limits_test)

namespace {

using troupe::admin::ops::allowance_of;
using troupe::admin::ops::streams_max;
using troupe::shard::stream_definition;
using troupe::shard::stream_usages;

stream_definition limited(std::uint64_t id, const std::string& tenant,
                          std::uint64_t max_bytes) {
  return {id, "name", tenant, "#", 1'000, max_bytes};
}

/// The fuller of two shards has room for 2,000 bytes, of which 500 are used.
std::vector<stream_usages> two_shards() {
  std::vector<stream_usages> usage(2);
  usage[0].free_bytes = 9'000;
  usage[1].free_bytes = 1'500;
  usage[1].rows.push_back({1, {1, 2, 3, 500}});
  return usage;
}

} // namespace

BOOST_AUTO_TEST_CASE(all_limits_fit_into_the_share_of_the_fullest_disk) {
  const std::vector all{limited(1, "", 600), limited(2, "north", 100)};
  const auto bytes = [&](const stream_definition& stream, std::uint64_t of_disk,
                         std::uint64_t of_owner) {
    return allowance_of(stream, all, two_shards(), {of_disk, of_owner}).bytes;
  };
  BOOST_TEST(bytes(limited(3, "", 0), 50, 100) == 300U);
  BOOST_TEST(bytes(all[0], 50, 100) == 900U);
  BOOST_TEST(bytes(limited(3, "", 0), 10, 100) == 0U);
  BOOST_TEST(bytes(limited(3, "north", 0), 50, 50) == 100U);
  BOOST_TEST(bytes(limited(3, "south", 0), 50, 50) == 150U);
  BOOST_TEST(allowance_of(all[0], all, {}, {50, 100}).bytes == 0U);
}

BOOST_AUTO_TEST_CASE(a_common_limit_removes_the_segments_that_end_first) {
  using troupe::admin::ops::common_floor;
  const std::vector<troupe::shard::stream_segment> all{
    {1, 50, 1, 100}, {10, 20, 1, 100}, {21, 30, 1, 100}};
  BOOST_TEST(common_floor(all, 300) == 0U);
  BOOST_TEST(common_floor(all, 299) == 20U);
  BOOST_TEST(common_floor(all, 199) == 30U);
  BOOST_TEST(common_floor(all, 1) == 30U);
  BOOST_TEST(common_floor({}, 1) == 0U);
}

BOOST_AUTO_TEST_CASE(a_fair_limit_cuts_only_the_largest) {
  using troupe::admin::ops::fair_limit;
  BOOST_TEST(fair_limit({50, 10, 40}, 100) == stream_definition::unlimited);
  BOOST_TEST(fair_limit({50, 10, 40}, 95) == 45U);
  BOOST_TEST(fair_limit({50, 10, 40}, 50) == 20U);
  BOOST_TEST(fair_limit({50, 10, 40}, 0) == 0U);
  BOOST_TEST(fair_limit({}, 0) == stream_definition::unlimited);
}

BOOST_AUTO_TEST_CASE(a_tenant_cannot_take_all_places) {
  std::vector<stream_definition> all;
  const auto fill = [&](const std::string& tenant, std::uint64_t percent) {
    auto next = limited(all.size() + 1, tenant, 0);
    for (; allowance_of(next, all, two_shards(), {50, percent}).has_place;
         ++next.id)
      all.push_back(next);
    return all.size();
  };
  BOOST_TEST(fill("north", 50) == streams_max / 2);
  BOOST_TEST(fill("", 100) == streams_max);
}

BOOST_AUTO_TEST_SUITE_END()
