// Decisions about a client, the packet that waits for one, and its pace.

#include "actors/clients/access/permissions.hpp"
#include "actors/clients/connection/pace.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(permissions_test)

using namespace troupe;
using namespace troupe::actors;
using namespace std::chrono_literals;
using auth::action;
using auth::decision;

namespace {
const auth::decision_cache::options cached{};
const auth::decision_cache::options uncached{0, 1min, 512};
constexpr std::chrono::steady_clock::time_point start{1h};
constexpr std::uint64_t rules = 1;
const auth::request a{action::publish, "a"};
const auth::request b{action::publish, "b"};
} // namespace

BOOST_AUTO_TEST_CASE(a_packet_is_held_until_its_question_is_answered) {
  permissions x{uncached};
  BOOST_TEST(!x.begin_packet());
  BOOST_TEST(!x.cached(a, rules, start).has_value());
  x.hold(a, start);
  BOOST_TEST(x.end_packet());
  BOOST_TEST(x.holds());
  const auto answer = [&](const auth::request& what, bool current) {
    return x.answered(permissions::question{what}, decision::allow, rules,
                      current, start);
  };
  BOOST_TEST(!answer(b, true)); // of another question
  BOOST_TEST(x.holds());
  BOOST_TEST(answer(a, true));
  BOOST_TEST(!x.holds());
  BOOST_TEST(x.begin_packet());
  BOOST_TEST(x.looks_again());
  BOOST_TEST((x.decided_late(a) == decision::allow));
  BOOST_TEST(!x.end_packet());
  BOOST_TEST(!x.begin_packet()); // the next one is another
  BOOST_TEST(!x.decided_late(a).has_value());
}

BOOST_AUTO_TEST_CASE(an_answer_of_older_rules_is_asked_for_again) {
  permissions x{uncached};
  x.begin_packet();
  x.hold(a, start);
  x.end_packet();
  BOOST_TEST(
    x.answered(permissions::question{a}, decision::allow, rules, false, start));
  BOOST_TEST(x.begin_packet());
  BOOST_TEST(!x.decided_late(a).has_value());
}

BOOST_AUTO_TEST_CASE(a_question_that_nobody_answers_is_a_failure) {
  permissions x{cached};
  x.begin_packet();
  x.hold(a, start);
  x.end_packet();
  BOOST_TEST(x.give_up() == "a");
  BOOST_TEST(x.begin_packet());
  BOOST_TEST((x.decided_late(a) == decision::failure));
  BOOST_TEST(!x.cached(a, rules, start).has_value()); // only for this packet
}

BOOST_AUTO_TEST_CASE(a_client_waits_as_long_as_its_rate_says) {
  listener_options of;
  of.messages_rate = {2, 1s};
  pace x{start};
  BOOST_TEST(!x.charge(of, 2, 0, start));
  BOOST_TEST(x.charge(of, 1, 0, start)); // a debt
  BOOST_TEST(!x.waits_for_load());
  BOOST_TEST((x.go_on_at() == start + 1s));
  x.slow_down(start + 3s);
  BOOST_TEST(x.waits_for_load());
  BOOST_TEST((x.go_on_at() == start + 3s));
  x.go_on();
  BOOST_TEST(!x.waits_for_load());
}

BOOST_AUTO_TEST_SUITE_END()
