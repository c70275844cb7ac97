// The alarm `site_lagging`.
#include "server/monitoring/site_monitoring.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(site_monitoring_test)

using namespace std::chrono_literals;
using troupe::cluster::members::site_status;

namespace {

site_status with_lag(std::optional<std::chrono::milliseconds> lag) {
  site_status status;
  status.record.active = "west";
  status.sites.push_back({.name = "east", .lag = lag});
  status.sites.push_back({.name = "west", .is_active = true});
  return status;
}

struct lag_fixture {
  lag_fixture() { lagging.set_lag_max(30s); }
  troupe::server::site_lag_alarm lagging;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(it_lasts_while_the_lag_exceeds_the_limit, lag_fixture) {
  BOOST_TEST(!lagging.check(with_lag(30s), 0s).active);
  const auto raised = lagging.check(with_lag(31s), 1s);
  BOOST_TEST(raised.active);
  BOOST_TEST(raised.message.starts_with("the standby site east is 31.0 s"));
  BOOST_TEST(!lagging.check(with_lag(1s), 2s).active);
}

BOOST_FIXTURE_TEST_CASE(an_unknown_lag_counts_from_its_start, lag_fixture) {
  BOOST_TEST(!lagging.check(with_lag(std::nullopt), 100s).active);
  BOOST_TEST(lagging.check(with_lag(std::nullopt), 131s).active);
  BOOST_TEST(!lagging.check(with_lag(1s), 132s).active);
  BOOST_TEST(!lagging.check(with_lag(std::nullopt), 133s).active);
}

BOOST_FIXTURE_TEST_CASE(nodes_without_a_site_are_no_standby, lag_fixture) {
  auto status = with_lag(std::nullopt);
  status.sites.front().name.clear();
  BOOST_TEST(!lagging.check(status, 0s).active);
  BOOST_TEST(!lagging.check(status, 1h).active);
}

BOOST_AUTO_TEST_SUITE_END()
