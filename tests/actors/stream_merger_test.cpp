// A reader's position in the shards of a stream, and the order of its messages.

#include "actors/streams/stream_budget.hpp"
#include "actors/streams/stream_merger.hpp"
#include "actors/streams/stream_tail.hpp"
#include "shard/command.hpp"
#include "shard/streams/stream_rollbacks.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(stream_merger_test)

using namespace troupe::actors;
using troupe::shard::stream_page;

namespace {

using numbers = std::vector<std::uint64_t>;

stream_merger merger_at(numbers positions, const char* filter = "#") {
  return {
    {1, filter}, {1, stream_earliest, false, std::move(positions)}, {}, {}};
}

stream_page page_with(const numbers& positions, std::uint64_t examined,
                      bool at_end, std::uint64_t floor = 0) {
  stream_page page{true, at_end, floor, examined, examined};
  for (const auto position : positions)
    page.messages.emplace_back().position = position;
  return page;
}

numbers take_in_order(stream_merger& from) {
  numbers taken;
  while (from.peek_in_order() != nullptr)
    taken.push_back(from.pop().position);
  return taken;
}

} // namespace

BOOST_AUTO_TEST_CASE(messages_from_before_a_change_of_topic_keys_come_first) {
  const troupe::protocol::topic_keys keys{std::vector<std::string>{"cmd/+"}};
  const auto merger_after = [&](const numbers& changes) {
    return stream_merger{
      {1, "cmd/7/#"}, {1, stream_earliest, false, numbers(2)}, keys, changes};
  };
  BOOST_TEST(merger_after({}).shards().size() == 1U);
  auto messages = merger_after({20});
  BOOST_TEST(messages.take_requests(true).size() == 2U);
  messages.add(0, page_with({30}, 30, true));
  BOOST_TEST(messages.peek() == nullptr);
  messages.add(1, page_with({10}, 10, true));
  BOOST_TEST(messages.take_requests(true).empty());
  BOOST_TEST(messages.pop().position == 10U);
  BOOST_TEST(messages.take_requests(true).at(0).after == 20U);
  messages.add(0, page_with({30}, 30, true));
  BOOST_TEST((take_in_order(messages) == numbers{30}));
}

BOOST_AUTO_TEST_CASE(a_reader_of_one_topic_finishes_shard_0_after_a_split) {
  const auto text = encode_stream_cursor({1, stream_earliest, false, {5}});
  BOOST_TEST(!decode_stream_cursor(text, 16));
  const auto cursor = decode_stream_cursor(text, 16, true).value();
  BOOST_TEST((cursor.positions == numbers(16, 5)));
  const auto home = troupe::shard::shard_of("a/1", 16);
  BOOST_REQUIRE(home != 0);
  stream_merger messages{{1, "a/1"}, cursor, {}, {}, 20};
  BOOST_TEST(messages.take_requests(true).size() == 2U);
  messages.add(home, page_with({30}, 30, true));
  BOOST_TEST(messages.peek() == nullptr);
  messages.add(0, page_with({10}, 10, true));
  BOOST_TEST(messages.pop().position == 10U);
  BOOST_TEST(messages.take_requests(false).at(0).shard == home);
  messages.add(home, page_with({30}, 30, true));
  BOOST_TEST((take_in_order(messages) == numbers{30}));
}

BOOST_AUTO_TEST_CASE(a_hole_behind_a_split_is_a_gap_once_the_reader_has_begun) {
  for (const bool has_older : {true, false}) {
    stream_merger messages{
      {1, "#"}, {1, stream_earliest, false, numbers(2)}, {}, {}, 20};
    BOOST_TEST(messages.take_requests(false).size() == 2U);
    BOOST_TEST(!messages.add(1, page_with({40}, 40, true, 30)));
    messages.add(0, page_with(has_older ? numbers{10} : numbers{}, 10, true));
    BOOST_TEST(take_in_order(messages).size() == (has_older ? 1U : 0U));
    BOOST_TEST(!messages.cursor().has_gap);
    // The next call over HTTP has only the cursor.
    stream_merger next{{1, "#"}, messages.cursor(), {}, {}, 20};
    next.add(0, page_with({}, 10, true));
    for (auto* reader : {&messages, &next}) {
      while (!reader->take_requests(false).empty())
        reader->add(1, page_with({40}, 40, true, 30));
      BOOST_TEST(reader->cursor().has_gap == has_older);
      BOOST_TEST((take_in_order(*reader) == numbers{40}));
    }
  }
}

BOOST_AUTO_TEST_CASE(a_message_waits_for_shards_that_may_have_older_ones) {
  auto messages = merger_at({0, 0});
  BOOST_TEST(messages.take_requests(false).size() == 2U);
  BOOST_TEST(messages.take_requests(false).empty());
  messages.add(0, page_with({10, 30}, 35, true));
  messages.add(1, page_with({20}, 25, false));
  BOOST_TEST((take_in_order(messages) == numbers{10, 20}));
  BOOST_TEST((messages.cursor().positions == numbers{10, 25}));
  BOOST_TEST(messages.peek()->position == 30U);
  const auto next = messages.take_requests(false);
  BOOST_TEST((next.size() == 1 && next[0].shard == 1 && next[0].after == 25));
  messages.add(1, page_with({}, 28, true));
  BOOST_TEST((take_in_order(messages) == numbers{30}));
  BOOST_TEST(messages.is_exhausted());
  BOOST_TEST((messages.cursor().positions == numbers{35, 28}));
  BOOST_TEST(messages.take_requests(false).empty());
  BOOST_TEST(messages.take_requests(true).at(1).was_at_end);
}

BOOST_AUTO_TEST_CASE(dropped_pages_are_requested_again_from_the_cursor) {
  auto messages = merger_at({0, 0});
  messages.take_requests(true);
  messages.add(0, page_with({10, 30}, 35, true));
  messages.pop();
  BOOST_TEST(messages.bytes() == messages.peek()->memory());
  messages.drop_pages();
  BOOST_TEST(messages.bytes() == 0U);
  const auto again = messages.take_requests(true);
  BOOST_TEST(
    (again.size() == 2 && again[0].after == 10 && !again[0].was_at_end));
}

BOOST_AUTO_TEST_CASE(a_full_budget_has_room_only_for_an_empty_account) {
  const auto budget = std::make_shared<stream_budget>(1'000);
  const auto greedy = std::make_shared<stream_account>(budget);
  {
    stream_charge charge{greedy};
    charge.set(900);
    BOOST_TEST(greedy->asks_for_room(100));
    BOOST_TEST(!greedy->asks_for_room(101));
    BOOST_TEST(stream_account{budget}.asks_for_room(101));
    BOOST_TEST(budget->shortages() == 2U);
  }
  BOOST_TEST(budget->used() == 0U);
}

BOOST_AUTO_TEST_CASE(a_scan_passes_only_readers_that_can_miss_nothing) {
  stream_tail tail;
  const auto owner = std::make_shared<char>();
  std::string calls;
  const auto add = [&](const char* filter, std::uint64_t after) {
    tail.add({owner, filter, after,
              [&](std::uint64_t to) { calls += std::to_string(to) + ' '; },
              [&calls, filter] { calls += std::string{filter} + ' '; }});
  };
  for (const auto* filter : {"a/b/#", "+/b", "a/bc", "a"})
    add(filter, 10);
  BOOST_TEST(!tail.begin_scan(10));
  add("behind", 5);
  BOOST_TEST(tail.begin_scan(20).value_or(0) == 10U);
  add("late", 9);
  add("#", 20);
  auto topics = page_with({20}, 20, true);
  topics.messages[0].topic = "a/b";
  tail.end_scan(topics);
  BOOST_TEST(calls == "behind a/b/# +/b 20 20 late ");
  calls.clear();
  BOOST_TEST(tail.begin_scan(30).value_or(0) == 20U);
  tail.end_scan(page_with({}, 30, true, 30)); // Retention was quicker.
  BOOST_TEST(calls == "a/bc a # ");
}

BOOST_AUTO_TEST_CASE(only_a_reader_that_has_begun_can_have_a_gap) {
  auto messages = merger_at({0, 40});
  BOOST_TEST(!messages.add(0, page_with({50}, 50, true, 40)));
  BOOST_TEST(!messages.add(1, page_with({}, 40, true, 40)));
  BOOST_TEST(!messages.cursor().has_gap);
  // The message at 50 was not taken, and is removed before the next call.
  auto later = merger_at(messages.cursor().positions);
  BOOST_TEST(later.add(0, page_with({}, 50, true, 50)));
  BOOST_TEST(later.cursor().has_gap);
}

BOOST_AUTO_TEST_CASE(an_exact_topic_is_read_from_one_shard) {
  BOOST_TEST(merger_at(numbers(16), "plant/1").shards().size() == 1U);
  BOOST_TEST(merger_at(numbers(16), "plant/+").shards().size() == 16U);
}

BOOST_AUTO_TEST_CASE(a_cursor_is_a_word_of_a_url_and_fits_only_its_cluster) {
  const stream_cursor cursor{stream_latest, 5, true, {0xFBEF'BEFB'EFBE, 7}};
  const auto text = encode_stream_cursor(cursor);
  BOOST_TEST(text.find_first_of("+/=") == std::string::npos);
  const auto back = decode_stream_cursor(text, 2).value();
  BOOST_TEST((back.stream == cursor.stream && back.start == 5 && back.has_gap
              && back.positions == cursor.positions));
  BOOST_TEST(!decode_stream_cursor(text, 3));
  for (std::size_t size = 0; size < text.size(); ++size)
    BOOST_TEST(!decode_stream_cursor(text.substr(0, size), 2));
}

BOOST_AUTO_TEST_CASE(a_cursor_names_the_rollback_that_it_follows) {
  const stream_cursor cursor{1, 5, false, {6, 7}, 99};
  const auto text = encode_stream_cursor(cursor);
  const auto back = decode_stream_cursor(text, 2).value();
  BOOST_TEST((back.rollback == 99 && !back.has_gap
              && back.positions == cursor.positions));
  BOOST_TEST(!decode_stream_cursor(text, 3));
  for (std::size_t size = 0; size < text.size(); ++size)
    BOOST_TEST(!decode_stream_cursor(text.substr(0, size), 2));
}

BOOST_AUTO_TEST_CASE(a_cursor_returns_to_the_first_rollback_it_has_missed) {
  constexpr auto any = ~std::uint64_t{0};
  troupe::shard::stream_rollbacks written{""};
  BOOST_TEST(written.position_max(0) == any);
  written.add(50, 100);
  written.add(40, 200); // The clock was set back.
  const troupe::shard::stream_rollbacks rollbacks{written.to_record()};
  BOOST_TEST(rollbacks.latest() == 51U);
  BOOST_TEST(rollbacks.position_max(0) == 100U);
  BOOST_TEST(rollbacks.position_max(50) == 200U);
  BOOST_TEST(rollbacks.position_max(51) == any);
  BOOST_TEST(rollbacks.position_max(77) == 100U); // of another restored copy
}

BOOST_AUTO_TEST_CASE(filters_and_offsets_are_checked) {
  BOOST_TEST(parse_stream_filter("$stream/plant").value().filter == "#");
  const auto parts = parse_stream_filter("$stream/plant/a/+").value();
  BOOST_TEST((parts.name == "plant" && parts.filter == "a/+"));
  for (const auto* wrong : {"$stream/", "$stream//a", "$stream/plant/", "a"})
    BOOST_TEST(!parse_stream_filter(wrong), wrong);
  BOOST_TEST(parse_stream_offset("earliest").value() == stream_earliest);
  BOOST_TEST(parse_stream_offset("latest").value() == stream_latest);
  BOOST_TEST(parse_stream_offset("0").value() == stream_earliest);
  BOOST_TEST(parse_stream_offset("1782907200000017").value()
             == 1'782'907'200'000'017U);
  for (const auto* wrong :
       {"", "-1", "1.5", "now", "17", "1782907200", "1782907200000",
        "1782907200000000000", "18446744073709551615"})
    BOOST_TEST(!parse_stream_offset(wrong), wrong);
}

BOOST_AUTO_TEST_SUITE_END()
