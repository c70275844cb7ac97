// Which ends of connections make a message a suspect, and then poison.

#include "actors/clients/suspect_table.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(suspect_table_test)

using namespace std::chrono_literals;
using troupe::actors::suspect_id;
using troupe::actors::suspect_table;
using stage = suspect_table::stage;

namespace {

constexpr suspect_id head{1, 1, 1};
constexpr suspect_id follower{1, 1, 2};

struct suspect_rig {
  suspect_rig() { table.set_enabled(true); }
  void lose(const std::vector<suspect_id>& ids, suspect_table::duration age,
            bool is_hang_up = true) {
    table.blame(ids, true, {now += age, age, is_hang_up});
  }
  suspect_table::ruling ruling_on(const suspect_id& id) {
    return table.find(id, now).value_or(suspect_table::ruling{});
  }

  suspect_table table;
  suspect_table::time_point now;
};

} // namespace

BOOST_AUTO_TEST_CASE(each_trial_outlives_the_connection_before_it) {
  for (const bool has_odd_topic : {false, true}) {
    suspect_rig rig;
    suspect_table::duration age = 60s;
    for (int i = 0; i < 2; ++i)
      rig.lose({head, follower}, age);
    for (int i = 0; i < 2; ++i) {
      const auto ruling = rig.ruling_on(head);
      BOOST_CHECK(ruling.now == stage::on_trial && ruling.min_age > age);
      age = ruling.min_age + 60s;
      rig.table.fail_trial(head, {rig.now += age, age}, has_odd_topic);
    }
    BOOST_CHECK(rig.ruling_on(head).now == stage::poison);
    BOOST_CHECK(rig.ruling_on(follower).now
                == (has_odd_topic ? stage::poison : stage::blamed));
    BOOST_CHECK(rig.ruling_on({2, 1, 1}).now == stage::blamed);
    rig.table.expire(rig.now + 24h);
    BOOST_TEST(!rig.table.is_active());
  }
}

BOOST_AUTO_TEST_CASE(a_session_that_makes_progress_has_no_trial) {
  suspect_rig rig;
  for (std::uint64_t i = 10; i < 30; ++i)
    rig.lose({{1, 1, i}, follower}, 1s);
  BOOST_TEST(!rig.table.is_active());
}

BOOST_AUTO_TEST_CASE(a_line_may_fall_silent_five_times) {
  suspect_rig rig;
  for (int i = 0; i < 6; ++i) {
    BOOST_TEST(!rig.table.is_active());
    rig.lose({head}, 90s, false);
  }
  BOOST_CHECK(rig.ruling_on(head).now == stage::on_trial);
  rig.table.acquit_all(head.receiver);
  BOOST_TEST(!rig.table.is_active());
}

BOOST_AUTO_TEST_CASE(odd_topics_are_those_that_libraries_reject) {
  for (const auto* topic : {"a\r\n", "a\xC2\x85", "\xEF\xBF\xBF", "a/𠮷/b"})
    BOOST_TEST(troupe::actors::is_odd_topic(topic));
  for (const auto* topic : {"a b/~", "温度/°C"})
    BOOST_TEST(!troupe::actors::is_odd_topic(topic));
}

BOOST_AUTO_TEST_SUITE_END()
