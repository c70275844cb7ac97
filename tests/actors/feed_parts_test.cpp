// Routes, waiters, the window and the queue of groups, each by itself.

#include "actors/feed/feed_client.hpp"
#include "actors/feed/feed_window.hpp"
#include "actors/feed/group_arrivals.hpp"
#include "actors/feed/held_leases.hpp"
#include "actors/feed/routes.hpp"
#include "actors/feed/waiters.hpp"
#include "actors/routing/publish_token.hpp"
#include "protocol/topic.hpp"
#include "tests/actors/feed_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(feed_parts_test)

using namespace std::chrono_literals;
using namespace troupe::actors;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

const auto each = boost::test_tools::per_element();
constexpr auto this_life = shard::life_of(2, 1);
using sequences = std::vector<std::uint64_t>;

/// All names of one to three levels.
std::vector<std::string> names_of(const std::vector<std::string>& levels) {
  std::vector<std::string> names = levels;
  for (const auto& a : levels)
    for (const auto& b : levels) {
      const auto two = std::string{a}.append("/").append(b);
      names.push_back(two);
      for (const auto& c : levels)
        names.push_back(std::string{two}.append("/").append(c));
    }
  std::erase(names, "");
  return names;
}

group_message assigned(std::uint64_t sequence, bool in_memory) {
  return {"g",
          "t",
          in_memory ? feed_message("t") : shard::message_ptr{},
          {0, sequence},
          0};
}

sequences ready_in(const group_arrivals::progress& next) {
  sequences found;
  found.reserve(next.ready.size());
  for (const auto& x : next.ready)
    found.push_back(x.message ? x.position.sequence : 0);
  return found;
}

void add_entry(feed_window& window, shard::log_index index, feed_item&& item,
               shard::time_point now = feed_start) {
  window.open(index, now);
  window.add(this_life, std::move(item));
  window.close();
}

} // namespace

BOOST_AUTO_TEST_CASE(a_route_matches_the_topics_of_its_filter) {
  auto filters = names_of({"a", "b", "", "+"});
  for (const auto& prefix : names_of({"a", "", "+"}))
    filters.push_back(prefix + "/#");
  filters.emplace_back("#");
  const auto topics = names_of({"a", "b", ""});
  for (const auto& filter : filters) {
    route_set routes{7};
    routes.apply({route_of(filter, 7), true});
    for (const auto& topic : topics)
      BOOST_TEST(routes.may_match(topic)
                   == troupe::protocol::matches(filter, topic),
                 filter << " and " << topic);
    routes.apply({route_of(filter, 7), false});
    BOOST_TEST(!routes.may_match("a"));
  }
}

BOOST_AUTO_TEST_CASE(a_very_deep_filter_is_routed_by_its_first_levels) {
  std::string prefix;
  for (int i = 0; i < 20; ++i)
    prefix += "l/";
  route_set routes{7};
  routes.apply({route_of(prefix + "+/end", 7), true});
  BOOST_TEST(routes.may_match(prefix + "x/end"));
  BOOST_TEST(!routes.may_match("other/" + prefix + "end"));
}

BOOST_AUTO_TEST_CASE(a_node_with_too_many_patterns_gets_every_message) {
  route_set routes{7};
  for (unsigned pluses = 1; pluses <= route_set::patterns_max + 1; ++pluses) {
    BOOST_TEST(!routes.may_match("other"));
    std::string filter = "a";
    for (unsigned bit = 0; bit < 8; ++bit)
      filter += (pluses >> bit & 1U) != 0 ? "/+" : "/a";
    routes.apply({route_of(filter, 7), true});
  }
  BOOST_TEST(routes.may_match("other"));
}

BOOST_AUTO_TEST_CASE(a_route_expires_only_if_nobody_has_returned_to_it) {
  route_table table;
  BOOST_TEST(table.add(1));
  BOOST_TEST(!table.add(1));
  BOOST_TEST(table.add(2));
  for (const route_id route : {1, 1, 2})
    table.remove(route);
  BOOST_TEST(table.take_expired().empty());
  BOOST_TEST(!table.add(2)); // the leader still has it
  BOOST_TEST(table.take_expired() == sequences{1}, each);
  BOOST_TEST(table.take_expired().empty());
  BOOST_TEST(table.add(1));
}

BOOST_AUTO_TEST_CASE(an_answer_finds_the_client_that_waits_for_its_command) {
  const client_ref waiting{5, 3, 1, this_life};
  shard::log_entry pending{feed_start, this_life, 9, 0, {}};
  pending.commands.emplace_back(shard::publish_command{feed_message("a"), {}});
  pending.commands.emplace_back(
    shard::publish_command{feed_message("b"), waiting, 77});
  pending.commands.emplace_back(
    shard::group_done_command{"g", "t", 4, waiting, 12});
  auto logged = pending;
  name_waiters(logged);
  const auto publisher = [&](std::size_t i) {
    return std::get<shard::publish_command>(logged.commands[i]).publisher;
  };
  BOOST_TEST(names_command(publisher(1)));
  BOOST_TEST(!names_command(waiting));

  client_answer unwanted{publisher(0), publish_acked{}};
  BOOST_TEST(!resolve_waiter(pending, unwanted));
  client_answer acked{publisher(1), publish_acked{}};
  BOOST_TEST_REQUIRE(resolve_waiter(pending, acked));
  BOOST_TEST((acked.who == waiting));
  BOOST_TEST(std::get<publish_acked>(acked.what).token == 77U);
  client_answer taken{
    std::get<shard::group_done_command>(logged.commands[2]).who, group_taken{}};
  BOOST_TEST_REQUIRE(resolve_waiter(pending, taken));
  BOOST_TEST(std::get<group_taken>(taken.what).packet_identifier == 12U);

  ++pending.number;
  client_answer stale{publisher(1), publish_acked{}};
  BOOST_TEST(!resolve_waiter(pending, stale));
}

BOOST_AUTO_TEST_CASE(a_window_drops_what_is_confirmed_or_old_and_too_much) {
  feed_window window;
  window.set_limit(10'000);
  window.restart(10);
  for (shard::log_index index = 11; index <= 15; ++index)
    add_entry(window, index,
              message_copy{feed_message("t", std::string(4'000, '.')), {}});
  window.trim(feed_start);
  BOOST_TEST(window.first() == 10U); // a burst
  window.confirm(11);
  window.trim(feed_start);
  BOOST_TEST(window.first() == 11U);
  window.trim(feed_start + feed_window::grace);
  BOOST_TEST(window.first() == 13U);
  BOOST_TEST(window.after(13)->index == 14U);
  BOOST_TEST(window.last() == 15U);
}

BOOST_AUTO_TEST_CASE(the_assignments_of_groups_outlast_an_overflow) {
  feed_window window;
  window.set_limit(1);
  add_entry(window, 1, assigned(1, true));
  add_entry(window, 2, assigned(2, true));
  window.trim(feed_start + 1min);
  add_entry(window, 3, assigned(3, true));
  const auto missed = window.assignments(this_life, 1);
  BOOST_TEST_REQUIRE(missed.size() == 2U);
  BOOST_TEST(std::get<group_message>(missed[0]).position.sequence == 2U);
  BOOST_TEST(!std::get<group_message>(missed[0]).message);
  BOOST_TEST(window.assignments(shard::life_of(3, 1), 0).empty());
  window.confirm(3);
  window.trim(feed_start + 1min);
  BOOST_TEST(window.assignments(this_life, 0).empty());
}

BOOST_AUTO_TEST_CASE(messages_of_a_group_wait_behind_those_that_are_read) {
  group_arrivals arrivals;
  BOOST_TEST(ready_in(arrivals.add(assigned(1, true))) == sequences{1}, each);
  const auto first = arrivals.add(assigned(2, false));
  BOOST_TEST_REQUIRE(first.read.has_value());
  BOOST_TEST(first.read->only == sequences{2}, each);
  BOOST_TEST(arrivals.add(assigned(3, true)).ready.empty());
  BOOST_TEST(!arrivals.add(assigned(4, false)).read.has_value());

  shard::fetched_page page;
  auto& found = page.messages.emplace_back();
  found.message = feed_message("t");
  found.position = {0, 2};
  const auto second = arrivals.supply(*first.read, page);
  BOOST_TEST(ready_in(second) == (sequences{2, 3}), each);
  BOOST_TEST_REQUIRE(second.read.has_value());
  // The shard no longer has message 4.
  BOOST_TEST(ready_in(arrivals.supply(*second.read, {})) == sequences{0}, each);
  BOOST_TEST(arrivals.empty());
}

BOOST_AUTO_TEST_CASE(leases_that_other_entries_have_ended_are_forgotten) {
  held_leases leases;
  for (std::uint64_t i = 1; i <= held_leases::check_from; ++i)
    leases.add({"g", "f", {}, {0, i}});
  shard::fetched_page unfinished;
  unfinished.messages.emplace_back().position = {0, 7};
  const auto checks = leases.take_checks();
  BOOST_TEST(leases.take_checks().empty());
  for (const auto& read : checks)
    leases.checked(read, unfinished);
  BOOST_TEST(leases.size() == 1U);
  BOOST_TEST(!leases.add_missed({"g", "f", {0, 7}}));
}

BOOST_AUTO_TEST_CASE(a_page_from_before_a_gap_is_read_again) {
  feed_client client{this_life, 0};
  client.follow(1, 1);
  const auto outdated = client.read({}, shard::fetch_read{});
  client.take_requests(feed_start);
  client.renew_reads();
  BOOST_TEST(!client.finish_read(outdated).has_value());
  BOOST_TEST(client.take_requests(feed_start).at(0).reads.size() == 1U);
}

BOOST_AUTO_TEST_CASE(no_read_waits_behind_searches_for_retained_messages) {
  feed_client client{this_life, 0};
  client.share_among(1);
  client.follow(1, 1);
  for (std::size_t i = 0; i < 2 * feed_client::sent_reads_max; ++i)
    client.read({}, shard::retained_read{"site/+", {}, 0, {}, 1});
  const auto searches = client.take_requests(feed_start).at(0).reads;
  BOOST_TEST(searches.size() == feed_client::sent_reads_max);
  client.read({}, barrier_read{});
  client.read({}, shard::retained_read{"site/7", {}, 0, {}, 1});
  BOOST_TEST(client.take_requests(feed_start).at(0).reads.size() == 2U);
  client.finish_read(searches.at(0).id);
  BOOST_TEST(client.take_requests(feed_start).at(0).reads.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_missed_refusal_disconnects_no_publisher_of_qos_0) {
  using troupe::protocol::qos;
  for (const auto level : {qos::at_most_once, qos::at_least_once}) {
    shard::publish_command delayed;
    delayed.message = feed_message("t");
    delayed.publisher = {1, 1, 0, this_life};
    delayed.token = publish_token{7, level, 0, true}.pack();
    delayed.delay_seconds = 2;
    shard::log_entry missed;
    missed.commands.emplace_back(std::move(delayed));
    const auto answers = implied_answers(missed);
    BOOST_TEST(std::holds_alternative<kick>(answers.at(0).what)
               == (level != qos::at_most_once));
    BOOST_TEST(std::holds_alternative<publish_acked>(answers.back().what));
  }
}

BOOST_AUTO_TEST_SUITE_END()
