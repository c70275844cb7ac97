// The function jq and its process.

#undef BOOST_TEST_MODULE // support.cpp has main

#include "rules/sql/jq/process.hpp"
#include "tests/rules/sql/support.hpp"

#include <boost/test/unit_test.hpp>

#include <sys/wait.h>
#include <thread>

BOOST_AUTO_TEST_SUITE(jq_test)

using namespace troupe::rules::sql;
using namespace troupe::test;

namespace {

/// In a thread, whose jq process is new and ends with it.
template <class Work>
void with_own_process(Work work) {
  std::thread{work}.join();
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(jq_tests, rule_fixture)

BOOST_AUTO_TEST_CASE(programs_run_confined_and_leave_no_process) {
  with_own_process([&] { check_table("jq.txt", &rule_fixture::value_of); });
  BOOST_CHECK(::waitpid(-1, nullptr, WNOHANG) == -1 && errno == ECHILD);
}

BOOST_AUTO_TEST_CASE(memory_is_bounded_however_much_time_there_is) {
  // Each would end by itself, with less than a gigabyte.
  for (const auto* program : {R"(reduce range(28) as $i ("x"; . + .) | length)",
                              "[range(1000000) | {a: .}] | length"}) {
    jq::reply reply{};
    with_own_process(
      [&] { reply = jq::run(program, "0", std::chrono::minutes{1}); });
    BOOST_CHECK_MESSAGE(reply.end == jq::outcome::out_of_memory, program);
  }
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
