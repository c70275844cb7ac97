// Outboxes of shards that were stored at different moments.

#include "cli/outbox_check.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(outbox_check_test)

using troupe::cli::outbox_check;

namespace {

/// Shard 1 has sent 10 commands to shard 2, and still keeps some of them.
outbox_check two_shards(std::uint64_t applied,
                        const std::vector<std::uint64_t>& kept) {
  troupe::shard::applied_row sender;
  sender.forwarded = {{2, 10}};
  troupe::shard::applied_row receiver;
  receiver.applied_from = {{1, applied}};
  outbox_check check;
  check.add_position(1, sender);
  check.add_position(2, receiver);
  for (const auto sequence : kept)
    check.add_command(1, 2, sequence);
  return check;
}

bool reports(const outbox_check& check, std::string_view text) {
  const auto problems = check.problems();
  return problems.size() == 1 && problems[0].find(text) != std::string::npos;
}

} // namespace

BOOST_AUTO_TEST_CASE(unconfirmed_commands_may_or_may_not_be_applied) {
  for (const std::uint64_t applied : {8U, 9U, 10U})
    BOOST_TEST(two_shards(applied, {9, 10}).problems().empty());
  BOOST_TEST(two_shards(10, {}).problems().empty());
}

BOOST_AUTO_TEST_CASE(a_receiver_that_is_ahead_would_ignore_new_commands) {
  auto check = two_shards(11, {});
  check.set_unfinished(2);
  BOOST_TEST(reports(check, "would ignore"));
  check.set_unfinished(1);
  BOOST_TEST(check.problems().empty());
}

BOOST_AUTO_TEST_CASE(a_receiver_that_is_behind_would_wait_forever) {
  BOOST_TEST(reports(two_shards(9, {}), "wait for command 10"));
  auto check = two_shards(7, {9, 10});
  check.set_unfinished(1);
  BOOST_TEST(reports(check, "wait for command 8"));
  check.set_unfinished(2);
  BOOST_TEST(check.problems().empty());
}

BOOST_AUTO_TEST_CASE(an_outbox_has_no_gap) {
  BOOST_TEST(reports(two_shards(7, {8, 10}), "numbers 8 to 10"));
}

BOOST_AUTO_TEST_SUITE_END()
