// The `from` and `to` of timelines and streams.
#include "admin/operations/time_range.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(time_range_test)

namespace {

using troupe::admin::ops::read_time_range;

constexpr std::int64_t noon_ms = 1'782'907'200'000; // 2026-07-01T12:00:00Z

/// Returns -1 for a refusal.
std::int64_t start_of(std::string_view text) {
  const auto range = read_time_range(text, "", noon_ms);
  return range ? range->from_us.value() : -1;
}

} // namespace

BOOST_AUTO_TEST_CASE(each_notation_gives_the_same_time) {
  for (const auto* text :
       {"2026-07-01T12:00:00Z", "2026-07-01T12:00Z", "2026-07-01T20:00+08:00",
        "2026-07-01T20:00:00 08:00", "2026-07-01 20:00 08:00", "now", "0s",
        "1782907200", "1782907200000", "1782907200000000"})
    BOOST_TEST(start_of(text) == noon_ms * 1'000, text);
  BOOST_TEST(start_of("1h30m") == (noon_ms - 5'400'000) * 1'000);
  for (const auto* text : {"0", "99999999999d", "1900-01-01T00:00:00Z"})
    BOOST_TEST(start_of(text) == 0, text);
}

BOOST_AUTO_TEST_CASE(an_ambiguous_time_is_refused) {
  for (const auto* text :
       {"20261230", "202612301000", "20261230100000", "2026-12-30",
        "2026-12-30 10:00", "2026-12-30T10:00:00", "60", "-5", "-1h",
        "1782907200000000000", "yesterday"})
    BOOST_TEST(start_of(text) == -1, text);
}

BOOST_AUTO_TEST_CASE(a_range_has_its_start_but_not_its_end) {
  const auto range = read_time_range("1ms", "now", noon_ms);
  BOOST_REQUIRE(range);
  BOOST_TEST(!range->contains(noon_ms * 1'000 - 1'001));
  BOOST_TEST(range->contains(noon_ms * 1'000 - 1'000));
  BOOST_TEST(!range->contains(noon_ms * 1'000));
  BOOST_TEST(!read_time_range("1h", "2h", noon_ms));
}

BOOST_AUTO_TEST_SUITE_END()
