// The limits of the audit log and of logins, without clocks and disks.
#include "admin/operations/audit_index.hpp"
#include "admin/operations/audit_throttle.hpp"
#include "admin/operations/login_limits.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(audit_test)

using namespace troupe::admin;
using namespace std::chrono_literals;

namespace {

constexpr std::chrono::steady_clock::time_point start{1h};

audit_entry numbered(audit_kind kind, std::size_t number,
                     std::size_t bytes = 0) {
  const auto id = std::to_string(1'000'000 + number);
  return {.id = id, .kind = kind, .line = id + std::string(bytes, ' ')};
}

audit_event refusal(std::string from, std::string path) {
  return {audit_kind::unauthorized, "somebody", std::move(from), "GET",
          std::move(path),          401};
}

} // namespace

BOOST_AUTO_TEST_CASE(refusals_displace_only_older_refusals) {
  audit_index index;
  index.insert(numbered(audit_kind::change, 0));
  for (std::size_t i = 1; i <= audit_index::events_max; ++i)
    BOOST_TEST_REQUIRE(
      index.insert(numbered(audit_kind::unauthorized, i)).empty());
  const auto dropped = index.insert(numbered(audit_kind::unauthorized, 9'000));
  BOOST_TEST(dropped == std::vector<std::string>{"1000001"});
  const auto last = index.find({}, audit_index::events_max, 10);
  BOOST_TEST(last.count == audit_index::events_max + 1);
  BOOST_TEST(last.lines == std::vector<std::string>{"1000000"});
}

BOOST_AUTO_TEST_CASE(tenants_do_not_displace_the_changes_of_the_head_office) {
  audit_index index;
  index.insert(numbered(audit_kind::change, 0));
  for (std::size_t i = 1; i <= audit_index::changes_max + 1; ++i)
    index.insert(numbered(audit_kind::tenant_change, i));
  const auto last = index.find({}, audit_index::changes_max - 1, 10);
  const std::vector<std::string> oldest{"1000002", "1000000"};
  BOOST_TEST(last.lines == oldest);
}

BOOST_AUTO_TEST_CASE(large_changes_are_limited_by_their_bytes) {
  audit_index index;
  for (std::size_t i = 0; i != 10; ++i)
    index.insert(
      numbered(audit_kind::change, i, audit_index::change_bytes_max / 4));
  BOOST_TEST(index.find({}, 0, 0).count == 3U);
}

BOOST_AUTO_TEST_CASE(repeats_are_reported_once_in_each_period) {
  audit_throttle throttle;
  BOOST_TEST(throttle.admit(refusal("a", "/x"), start).has_value());
  for (int i = 0; i != 7; ++i)
    BOOST_TEST(!throttle.admit(refusal("a", "/x"), start + 1s));
  BOOST_TEST(throttle.expire(start + 59s).empty());
  const auto due = throttle.expire(start + 1min);
  BOOST_TEST_REQUIRE(due.size() == 1U);
  BOOST_TEST(due[0].count == 7U);
  BOOST_TEST(throttle.expire(start + 2min).empty());
  BOOST_TEST(throttle.admit(refusal("a", "/x"), start + 2min).has_value());
}

BOOST_AUTO_TEST_CASE(one_flooding_client_does_not_hide_another) {
  audit_throttle throttle;
  std::size_t written = 0;
  for (int i = 0; i != 1'000; ++i)
    if (throttle.admit(refusal("a", std::to_string(i)), start))
      ++written;
  BOOST_TEST(written
             == audit_throttle::limits_of(audit_kind::unauthorized).per_client
                  + 1);
  const auto other = throttle.admit(refusal("b", "/x"), start);
  BOOST_TEST_REQUIRE(other.has_value());
  BOOST_TEST(other->path == "/x");
}

BOOST_AUTO_TEST_CASE(a_lock_of_a_name_ends_after_its_period) {
  login_limits limits;
  for (unsigned i = 0; i != login_limits::failures_per_name; ++i)
    limits.failed("ann", std::to_string(i), start);
  BOOST_TEST(limits.find_lock("ann", "new", start + 9min).has_value());
  BOOST_TEST(!limits.find_lock("ann", "new", start + 10min));
}

BOOST_AUTO_TEST_CASE(an_address_that_tries_many_names_is_locked) {
  login_limits limits;
  for (unsigned i = 0; i != login_limits::failures_per_address; ++i) {
    BOOST_TEST_REQUIRE(!limits.find_lock("ann", "proxy", start));
    limits.failed(std::to_string(i), "proxy", start);
  }
  BOOST_TEST(limits.find_lock("ann", "proxy", start).value().of_address);
  BOOST_TEST(!limits.find_lock("ann", "other", start));
  limits.unlock_address("proxy");
  BOOST_TEST(!limits.find_lock("ann", "proxy", start));
}

BOOST_AUTO_TEST_CASE(a_flood_of_names_does_not_lift_a_lock) {
  login_limits limits;
  for (unsigned i = 0; i != login_limits::failures_per_name; ++i)
    limits.failed("ann", "a", start);
  for (int i = 0; i != 10'010; ++i)
    limits.failed(std::to_string(i), "b", start + 1s);
  BOOST_TEST(limits.find_lock("ann", "c", start + 2s).has_value());
}

BOOST_AUTO_TEST_SUITE_END()
