// Logs that end, and nodes that need what is not in them any more.

#include "cluster/members/state_letters.hpp"
#include "shard/record_error.hpp"
#include "tests/cluster/members/equal_rows.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <map>

BOOST_AUTO_TEST_SUITE(states_test)

using namespace troupe::test;
using troupe::cluster::members::letter_kind;

namespace {

const auto each = boost::test_tools::per_element();

/// Keep little of a log, and send a state in small parts.
troupe::cluster::members::replica_options short_logs() {
  troupe::cluster::members::replica_options how;
  how.kept_bytes = 10'000;
  how.state_part_bytes = 4'000;
  return how;
}

/// The same, with states that wait in files.
troupe::cluster::members::replica_options large_states() {
  auto how = short_logs();
  how.state_memory_bytes = 10'000;
  return how;
}

/// Publishes to a session that is away, retained messages among others.
std::vector<std::string> publish_much(three_nodes& all, std::uint32_t node,
                                      int first, int count) {
  std::vector<std::string> payloads;
  auto& x = all.connect(node, {.id = "publisher"});
  for (int i = first; i < first + count; ++i) {
    payloads.push_back(std::to_string(i) + std::string(500, '.'));
    x.publish("kept/" + std::to_string(i % 7), payloads.back(),
              {.retain = i % 3 == 0});
    all.advance(20ms);
  }
  all.advance(2s);
  BOOST_TEST(x.completed == static_cast<std::size_t>(count));
  x.disconnect();
  all.advance(100ms);
  return payloads;
}

void make_session(three_nodes& all, std::uint32_t node) {
  auto& x =
    all.connect(node, {.id = "away", .clean_start = false, .expiry = 10'000});
  all.subscribe(x, "kept/#");
  x.disconnect();
  all.advance(100ms);
}

/// What the session gets at a node, by number.
void check_session(three_nodes& all, std::uint32_t node,
                   std::vector<std::string> expected) {
  auto& x =
    all.connect(node, {.id = "away", .clean_start = false, .expiry = 10'000});
  BOOST_TEST(x.session_present);
  all.advance(2s);
  auto got = x.payloads();
  std::sort(got.begin(), got.end());
  std::sort(expected.begin(), expected.end());
  BOOST_TEST(got == expected, each);
}

bool is_first_part(const troupe::cluster::links::letter& message) {
  namespace peer = troupe::cluster::members;
  const troupe::protocol::bytes_view content{
    reinterpret_cast<const std::uint8_t*>(message.bytes.data()),
    message.bytes.size()};
  return peer::kind_in(message.channel) == letter_kind::state
         && peer::decode_part(content).number == 0;
}

/// Stalls the disk of node 3 as soon as a snapshot begins.
/// @param begun  counts the snapshots of each shard.
void stall_at_first_part(three_nodes& all,
                         std::map<std::uint16_t, int>& begun) {
  all.lose([&](std::uint32_t, const troupe::cluster::links::letter& message) {
    if (is_first_part(message)) {
      ++begun[troupe::cluster::members::shard_in(message.channel)];
      all.stall_state(3, true);
    }
    return false;
  });
}

} // namespace

BOOST_AUTO_TEST_CASE(logs_stay_short_while_messages_flow) {
  three_nodes all{short_logs()};
  publish_much(all, 1, 0, 100);
  const auto before = all.logged(1);
  publish_much(all, 1, 0, 300);
  for (std::uint32_t node = 1; node <= three_nodes::count; ++node)
    BOOST_TEST(all.logged(node) < 2 * before);
  BOOST_TEST(all.sent(letter_kind::state) == 0U); // nobody was away
  check_rows(all);
}

BOOST_AUTO_TEST_CASE(the_log_of_a_node_that_restarts_often_stays_short) {
  three_nodes all{short_logs()};
  for (int i = 0; i < 20; ++i) { // each time less than a shard keeps
    publish_much(all, 1, 10 * i, 10);
    all.kill(3);
    all.start(3);
  }
  publish_much(all, 1, 200, 10);
  BOOST_TEST(all.logged(3) < all.logged(1) * 5 / 4);
  BOOST_TEST(all.sent(letter_kind::state) == 0U);
  check_rows(all);
}

void away_for_too_long(const troupe::cluster::members::replica_options& how) {
  three_nodes all{how};
  make_session(all, 3);
  all.kill(3);
  auto expected = publish_much(all, 1, 0, 200);
  BOOST_TEST(!all.got_state(2));
  all.start(3);
  BOOST_TEST(all.got_state(3));
  BOOST_TEST(all.sent(letter_kind::state) > 8U); // in parts
  const auto more = publish_much(all, 3, 200, 20);
  expected.insert(expected.end(), more.begin(), more.end());
  check_rows(all);
  check_session(all, 3, expected);
}

BOOST_AUTO_TEST_CASE(a_node_that_was_away_for_too_long_gets_the_state) {
  away_for_too_long(short_logs());
}

BOOST_AUTO_TEST_CASE(the_rows_of_a_snapshot_travel_compressed) {
  namespace peer = troupe::cluster::members;
  three_nodes all{short_logs()};
  make_session(all, 3);
  all.kill(3);
  const auto expected = publish_much(all, 1, 0, 200);
  std::size_t sent = 0;
  std::size_t plain = 0;
  all.lose([&](std::uint32_t, const troupe::cluster::links::letter& message) {
    if (peer::kind_in(message.channel) == letter_kind::state) {
      auto part = peer::decode_part(
        {reinterpret_cast<const std::uint8_t*>(message.bytes.data()),
         message.bytes.size()});
      peer::decompress_rows(part);
      sent += message.bytes.size();
      plain += encode(part).size();
    }
    return false;
  });
  all.start(3);
  all.lose({});
  BOOST_TEST(all.got_state(3));
  BOOST_TEST(plain > 50'000U);
  BOOST_TEST(sent < plain / 3);
  check_rows(all);
  check_session(all, 3, expected);
}

BOOST_AUTO_TEST_CASE(a_part_with_a_large_row_travels_as_it_is) {
  troupe::cluster::members::state_part part;
  part.rows.push_back({0, "key", std::string(std::size_t{5} << 20, '.')});
  compress_rows(part);
  BOOST_TEST(part.compressed_rows.empty());
  BOOST_TEST(part.rows.at(0).value.size() == std::size_t{5} << 20);
  part.compressed_rows = "no frame";
  BOOST_CHECK_THROW(decompress_rows(part), troupe::shard::record_error);
}

BOOST_AUTO_TEST_CASE(a_snapshot_counts_each_wildcard_filter_once) {
  three_nodes all{short_logs()};
  make_session(all, 3);
  all.advance(20s); // node 3 has the filter in its rows
  all.kill(3);
  publish_much(all, 1, 0, 200);
  all.start(3);
  BOOST_TEST(all.got_state(3));
  const auto& filters = all.running_node(3).shared().index.wildcard_durable();
  BOOST_TEST(filters.may_match("kept/1"));
  all.connect(1, {.id = "away"}); // Clean Start ends the session
  all.advance(2s);
  BOOST_TEST(filters.empty());
}

BOOST_AUTO_TEST_CASE(a_snapshot_that_takes_long_to_install_is_sent_once) {
  three_nodes all{short_logs()};
  make_session(all, 3);
  all.kill(3);
  const auto expected = publish_much(all, 1, 0, 200);
  std::map<std::uint16_t, int> begun;
  stall_at_first_part(all, begun);
  all.start(3, false);
  all.advance(30s);
  all.lose({});
  BOOST_TEST(!begun.empty());
  for (const auto& [shard, count] : begun)
    BOOST_TEST(count == 1, "shard " << shard << " began " << count);
  all.stall_state(3, false);
  all.advance(5s);
  check_rows(all);
  check_session(all, 3, expected);
}

BOOST_AUTO_TEST_CASE(snapshots_that_wait_for_a_disk_let_others_begin) {
  constexpr std::uint16_t shards = 16;
  three_nodes all{large_states(), 0ms,
                  [](std::uint32_t, troupe::actors::node_options& options) {
                    options.actors.shards = shards;
                  }};
  all.kill(3);
  all.advance(3s);
  for (std::uint16_t shard = 0; shard < shards; ++shard)
    all.lead(1, shard);
  for (int i = 0; i < 20 * shards; ++i) {
    auto& x = all.connect(
      1, {.id = std::to_string(i), .clean_start = false, .expiry = 10'000});
    all.subscribe(x, std::to_string(i) + std::string(3'000, 'x'));
    x.disconnect();
  }
  all.advance(20s);
  std::map<std::uint16_t, int> begun;
  stall_at_first_part(all, begun);
  all.start(3, false);
  all.run_until([&] { return !begun.empty(); });
  all.stall_readers(3, true); // The snapshots stop before their last part.
  all.advance(8s);
  BOOST_TEST(begun.size() < shards);
  all.advance(50s);
  BOOST_TEST(begun.size() == shards);
  all.lose([&](std::uint32_t, const troupe::cluster::links::letter& message) {
    BOOST_TEST(!is_first_part(message));
    return false;
  });
  const auto parts = all.sent(letter_kind::state);
  all.stall_readers(3, false);
  all.stall_state(3, false);
  all.advance(20s);
  BOOST_TEST(all.sent(letter_kind::state) >= parts + shards);
  check_rows(all);
}

BOOST_AUTO_TEST_CASE(a_state_may_have_more_than_there_is_room_for_in_memory) {
  away_for_too_long(large_states());
}

namespace {

/// Returns the most parts of one snapshot that were unconfirmed at once.
std::uint64_t most_parts_in_flight(three_nodes& all) {
  namespace peer = troupe::cluster::members;
  make_session(all, 3);
  all.kill(3);
  const auto expected = publish_much(all, 1, 0, 200);
  std::map<std::uint16_t, std::uint64_t> confirmed; // by shard
  std::uint64_t most = 0;
  all.lose([&](std::uint32_t, const troupe::cluster::links::letter& message) {
    const auto kind = peer::kind_in(message.channel);
    const troupe::protocol::bytes_view content{
      reinterpret_cast<const std::uint8_t*>(message.bytes.data()),
      message.bytes.size()};
    auto& parts = confirmed[peer::shard_in(message.channel)];
    if (kind == letter_kind::state) {
      const std::uint64_t number = peer::decode_part(content).number;
      parts = number == 0 ? 0 : parts;
      most = std::max(most, number + 1 - parts);
    } else if (kind == letter_kind::answer) {
      const auto reply = peer::decode_answer(content);
      parts = reply.is == peer::state_answer::what::next ? reply.number : parts;
    }
    return false;
  });
  all.start(3);
  all.lose({});
  BOOST_TEST(all.got_state(3));
  check_rows(all);
  check_session(all, 3, expected);
  return most;
}

} // namespace

BOOST_AUTO_TEST_CASE(several_parts_of_a_snapshot_are_in_flight) {
  three_nodes all{large_states()};
  BOOST_TEST(most_parts_in_flight(all) > 1U);
}

/// It says that it has nothing. Its leaders take it out, as they count on what
/// it had, and it joins as a new one.
BOOST_AUTO_TEST_CASE(a_node_that_returns_with_an_empty_disk_is_replaced) {
  three_nodes all{three_nodes::one_node{}, short_logs()};
  all.grow();
  make_session(all, 2);
  const auto expected = publish_much(all, 2, 0, 50);
  all.kill(2);
  all.wipe(2, false);
  all.start(2);
  BOOST_TEST(all.got_state(2));
  all.advance(5s);
  check_rows(all);
  all.kill(3); // it is a voter again
  check_session(all, 2, expected);
}

BOOST_AUTO_TEST_CASE(a_node_whose_disk_was_lost_gets_the_state) {
  three_nodes all{short_logs()};
  make_session(all, 2);
  const auto expected = publish_much(all, 2, 0, 100);
  all.kill(2);
  all.wipe(2);
  all.advance(2s); // it is taken out
  all.start(2);
  BOOST_TEST(all.got_state(2));
  check_rows(all);
  // It is a voter again: the others are not enough for a majority without it.
  all.kill(3);
  check_session(all, 2, expected);
}

BOOST_AUTO_TEST_CASE(a_state_comes_though_who_gets_or_sends_it_dies) {
  for (const bool sender : {false, true}) {
    three_nodes all{short_logs()};
    make_session(all, 1);
    const auto away = all.leader() % three_nodes::count + 1;
    all.kill(away);
    const auto expected = publish_much(all, all.leader(), 0, 150);
    all.start(away, false);
    all.run_until([&] { return all.sent(letter_kind::state) >= 3U; });
    BOOST_TEST(!all.got_state(away));
    const auto dies = sender ? all.leader() : away;
    all.kill(dies);
    all.advance(100ms);
    all.start(dies);
    BOOST_TEST(all.got_state(away));
    check_rows(all);
    check_session(all, away, expected);
  }
}

namespace {

/// Whether node 3 gets a state after it has missed 3 MB of one shard's log.
bool gets_state_after_missing(const std::string& topic, bool dies) {
  troupe::cluster::members::replica_options how;
  how.node_timeout = dies ? 4s : 60s;
  three_nodes all{how};
  make_session(all, 1);
  if (dies)
    all.kill(3);
  else
    all.cut(3);
  all.advance(5s);
  auto& x = all.connect(1, {.id = "publisher"});
  for (int i = 0; i < 100; ++i) {
    x.publish(topic, std::string(30'000, '.'), {.retain = true}); // is logged
    all.advance(50ms);
  }
  all.advance(1s);
  BOOST_TEST(x.completed == 100U);
  if (dies)
    all.start(3);
  else
    all.cut(3, false);
  all.advance(3s);
  check_rows(all);
  return all.got_state(3);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_node_that_starts_gets_what_is_less_state_or_entries) {
  BOOST_TEST(gets_state_after_missing("passes/through", true));
  BOOST_TEST(!gets_state_after_missing("kept/1", true));
}

BOOST_AUTO_TEST_CASE(a_node_that_may_have_clients_gets_the_entries) {
  BOOST_TEST(!gets_state_after_missing("passes/through", false));
}

BOOST_AUTO_TEST_SUITE_END()
