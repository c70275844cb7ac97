// The plain classes behind a session, without a reactor.

#include "actors/clients/session/backlog_merger.hpp"
#include "actors/clients/session/qos2_journal.hpp"
#include "actors/clients/session/retained_reader.hpp"
#include "actors/clients/session/subscription_requests.hpp"
#include "actors/clients/session/subscription_starts.hpp"
#include "actors/observation/metrics.hpp"
#include "actors/routing/subscription_index.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(session_parts_test)

using namespace troupe;
using namespace troupe::actors;

namespace {

using numbers = std::vector<std::uint64_t>;
using qos2_state = shard::outbound_state::state;
const auto in_order = boost::test_tools::per_element();

protocol::outbound stored_at(std::uint64_t sequence,
                             std::string_view topic = "t") {
  protocol::outbound x;
  x.message = protocol::message::make({.topic = topic});
  x.position = {0, sequence};
  x.qos = protocol::qos::at_least_once;
  return x;
}

/// A session that is behind in the shards 0 and 1.
struct merging_session {
  merging_session() {
    backlog.track(0).fall_behind();
    backlog.track(1).fall_behind();
  }
  /// Its sequence number is also its time within one millisecond.
  static protocol::outbound accepted(std::uint16_t shard, std::uint64_t at,
                                     std::size_t size = 1) {
    auto x = stored_at(at);
    x.position.shard = shard;
    x.message = protocol::message::make(
      {.topic = std::string(size, 't'),
       .received_fraction = protocol::time_fraction{at}});
    return x;
  }
  void add_page(std::uint16_t shard, const numbers& sequences, bool is_last,
                std::size_t size = 1) {
    shard::fetched_page page;
    page.shard = shard;
    page.complete = is_last;
    for (const auto at : sequences)
      page.messages.push_back(accepted(shard, page.up_to = at, size));
    merger.add_page(page);
  }
  numbers fetches() {
    numbers asked;
    merger.begin_fetches(
      [&](auto, auto after, auto) { asked.push_back(after); });
    return asked;
  }
  numbers take() {
    numbers taken;
    while (merger.next() != nullptr)
      taken.push_back(merger.take().position.sequence);
    return taken;
  }

  catch_up backlog;
  metrics totals;
  backlog_merger merger{backlog, {100, 20'000}, totals};
};

/// The sequence numbers of at most `room` messages that wait no longer.
numbers released(retained_reader& reader, retained_reader::shard_counts counts,
                 std::size_t room = 100) {
  numbers sent;
  reader.release(
    counts, {}, [&] { return sent.size() < room; },
    [&](protocol::outbound&& x) { sent.push_back(x.position.sequence); });
  return sent;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_checkpoint_stays_before_unacknowledged_messages) {
  catch_up backlog;
  protocol::client_session delivery;
  backlog.track(0).accept(9);
  const auto identifier = delivery.start(stored_at(4));
  delivery.enqueue_accepted(stored_at(7));
  BOOST_TEST(backlog.release_cursors(delivery, {}).at(0).sequence == 6U);
  BOOST_TEST(backlog.checkpoint_cursors(delivery, {}).at(0).sequence == 3U);
  BOOST_TEST(backlog.checkpoint_cursors(delivery, {}).empty());
  delivery.on_puback(identifier);
  BOOST_TEST(backlog.checkpoint_cursors(delivery, {}).at(0).sequence == 6U);
}

BOOST_FIXTURE_TEST_CASE(a_failed_delivery_is_fetched_again_with_one_request,
                        merging_session) {
  add_page(0, {9}, true);
  add_page(1, {}, true);
  take();
  BOOST_TEST(!backlog.track(0).rewind(10));
  BOOST_TEST(fetches().empty());
  BOOST_TEST(backlog.track(0).rewind(5));
  BOOST_TEST(fetches() == numbers{4}, in_order);
  BOOST_TEST(fetches().empty());
}

BOOST_FIXTURE_TEST_CASE(
  a_backlog_waits_for_each_shard_that_may_have_older_messages,
  merging_session) {
  add_page(0, {2, 5}, true);
  BOOST_TEST(take().empty());
  BOOST_TEST(backlog.track(0).passed() == 0U);
  add_page(1, {1, 3}, false);
  BOOST_TEST(merger.add_live(accepted(0, 7)));
  BOOST_TEST(take() == (numbers{1, 2, 3}), in_order);
  BOOST_TEST(fetches() == numbers{3}, in_order);
  add_page(1, {4, 6}, true);
  BOOST_TEST(take() == (numbers{4, 5, 6, 7}), in_order);
  BOOST_TEST(backlog.is_level());
  BOOST_TEST(totals.queued_bytes.load() == 0);
}

BOOST_FIXTURE_TEST_CASE(large_messages_of_a_page_stay_in_their_shard,
                        merging_session) {
  add_page(0, {1, 2, 3, 4}, true, 6'000);
  add_page(1, {5}, true, 12'000);
  BOOST_TEST(!merger.add_live(accepted(1, 6)));
  BOOST_TEST(fetches().empty());
  BOOST_TEST(take() == (numbers{1, 2}), in_order);
  BOOST_TEST(fetches() == numbers{2}, in_order);
}

BOOST_FIXTURE_TEST_CASE(messages_from_before_a_split_precede_earlier_times,
                        merging_session) {
  shard::fetched_page page;
  page.complete = true;
  page.up_to = 9;
  page.messages.push_back(accepted(0, 9));
  page.messages.back().position.sequence = 2; // Its node's clock was ahead.
  merger.add_page(page);
  add_page(1, {4}, true);
  BOOST_TEST(merger.next()->position.shard == 1);
  BOOST_TEST(merger.next(3)->position.shard == 0);
  // A retained message in a new shard stays behind them too.
  BOOST_TEST(backlog.is_before({2, 4}, 3));
  BOOST_TEST(!backlog.is_before({2, 4}, 0));
}

BOOST_AUTO_TEST_CASE(a_retained_scan_goes_on_in_the_shards_of_a_split) {
  std::vector<std::atomic<std::int64_t>> counts(1);
  counts[0] = 1;
  retained_reader reader;
  auto* const all = reader.begin(1, counts, {}, "a/+", 0, 0);
  const auto* const one = reader.begin(2, counts, {}, "a/1", 0, 0);
  all->parts.front().after = "key";
  all->ask({}, 1, [](auto, auto&&) {});
  reader.switch_shards({.count = 3});
  BOOST_TEST((all->skips_page && !one->skips_page));
  BOOST_TEST(all->parts.size() == 3U);
  BOOST_TEST(all->parts.back().after == "key");
  BOOST_TEST(all->later == 3U); // No shard is read from its start again.
  BOOST_TEST(one->parts.size() == 1U);
  BOOST_TEST(one->parts.front().shard == shard::shard_of("a/1", 3));
}

BOOST_AUTO_TEST_CASE(live_messages_wait_until_their_retained_scan_ends) {
  std::vector<std::atomic<std::int64_t>> counts(1);
  retained_reader reader;
  BOOST_TEST(!reader.begin(1, counts, {}, "a/+", 0, 0));
  counts[0] = 1;
  auto* scan = reader.begin(2, counts, {}, "a/+", 0, 0);
  BOOST_REQUIRE(scan != nullptr);
  BOOST_TEST(!reader.must_wait(counts, {}, stored_at(1, "b")));
  for (const auto sequence : {2U, 8U})
    reader.hold(stored_at(sequence, "a/1"));
  BOOST_TEST(reader.must_wait(counts, {}, stored_at(9, "b")));
  auto retained = stored_at(5, "a/1");
  BOOST_TEST(!reader.waiting()->may_have_older({0, 2}, false));
  BOOST_TEST(reader.waiting()->may_have_older({0, 5}, false));
  BOOST_TEST(reader.waiting()->put_behind_older({0, 5}, retained, false)
             != nullptr);
  BOOST_TEST(released(reader, counts).empty());
  scan->ask({}, 1, [](auto, auto&&) {});
  BOOST_TEST(!reader.finish_page(counts, *scan, 0, true));
  BOOST_TEST(released(reader, counts, 2) == (numbers{2, 5}), in_order);
  BOOST_TEST(!reader.is_idle());
  BOOST_TEST(released(reader, counts) == numbers{8}, in_order);
  BOOST_TEST(reader.held_bytes() == 0U);
  BOOST_TEST(reader.is_idle());
}

BOOST_AUTO_TEST_CASE(only_messages_from_before_the_subscribe_pass_its_scan) {
  std::vector<std::atomic<std::int64_t>> counts(1);
  counts[0] = 1;
  retained_reader reader;
  reader.begin(1, counts, {}, "a/+", 1, 0);
  reader.note_live({0, 7});
  auto unstored = stored_at(7, "a/1");
  unstored.qos = protocol::qos::at_most_once;
  reader.hold(std::move(unstored));
  for (const auto sequence : {2U, 6U, 8U}) {
    auto fetched = stored_at(sequence, "a/1");
    fetched.is_stored = true;
    reader.hold(std::move(fetched));
  }
  BOOST_TEST(released(reader, counts).empty());
  BOOST_TEST(reader.let_older_pass(counts, {}));
  BOOST_TEST(released(reader, counts) == (numbers{2, 6}), in_order);
  BOOST_TEST(!reader.let_older_pass(counts, {}));
}

BOOST_AUTO_TEST_CASE(a_scan_skips_only_rows_whose_copy_is_held_or_stored) {
  std::vector<std::atomic<std::int64_t>> counts(1);
  counts[0] = 1;
  retained_reader reader;
  auto& scan = *reader.begin(1, counts, {}, "a/+", 1, 0);
  auto live = stored_at(5, "a/1");
  live.qos = protocol::qos::at_most_once;
  live.message = protocol::message::make({.topic = "a/1", .retain = true});
  const auto row = live.message;
  const auto skips = [&](std::uint64_t sequence, bool is_stored) {
    return reader.comes_live(scan, *row, {0, sequence}, is_stored, 0);
  };
  reader.note_live(live.position);
  reader.hold(std::move(live));
  BOOST_TEST(skips(5, false));
  BOOST_TEST(!skips(6, true)); // It may have been routed before the SUBSCRIBE.
  BOOST_TEST(reader.waiting()->give_way(false).has_value());
  BOOST_TEST(!skips(5, false));
  scan.has_cursors = true;
  BOOST_TEST(skips(6, true));
  BOOST_TEST(!skips(4, true));
}

BOOST_AUTO_TEST_CASE(the_passed_topics_of_release_0_11_are_no_scans) {
  std::vector<std::atomic<std::int64_t>> counts(1);
  retained_reader reader;
  reader.resume(1, counts, {"a/+", 1, 0, {{0, "key"}}});
  reader.resume(2, counts,
                {"$passed-earlier", 0, 1, {{0, std::string(4'096, '\xFF')}}});
  reader.resume(3, counts, {"$passed", 0, 0, {{0, std::string(16, 'x')}}});
  BOOST_TEST(reader.scan_count() == 1U);
  BOOST_TEST(reader.cursors().at(0).filter == "a/+");
}

BOOST_AUTO_TEST_CASE(a_subscription_begins_where_each_shard_confirms_it) {
  filter_node node;
  subscription_starts starts;
  const auto options_in = [&](std::uint16_t shard) {
    const auto terms = starts.in_force(node, {2, 0}, shard);
    return terms ? int{terms->options} : -1;
  };
  starts.add(8, {.node = &node, .request = 7, .awaited = 3});
  BOOST_TEST(options_in(0) == -1);
  starts.find(8)->former = subscription_starts::terms{0, 0};
  starts.find(8)->confirmed.push_back(1);
  BOOST_TEST(options_in(0) == 0);
  BOOST_TEST(options_in(1) == 2);
  for (int answers = 0; answers < 3; ++answers)
    BOOST_TEST(starts.note_answer(8) == 7U);
  BOOST_TEST(starts.empty());
  BOOST_TEST(options_in(0) == 2);
}

BOOST_AUTO_TEST_CASE(a_scan_asks_all_shards_at_once_and_then_one_at_a_time) {
  std::vector<std::atomic<std::int64_t>> counts(4);
  counts[0] = counts[1] = counts[3] = 1;
  retained_reader reader;
  auto& scan = *reader.begin(1, counts, {}, "a/+", 0, 0);
  const auto ask = [&] {
    numbers shards_and_limits;
    scan.ask({}, 30, [&](std::uint16_t shard, auto&& read) {
      shards_and_limits.insert(shards_and_limits.end(), {shard, read.limit});
    });
    return shards_and_limits;
  };
  BOOST_TEST(ask() == (numbers{0, 10, 1, 10, 3, 10}), in_order);
  BOOST_TEST(reader.finish_page(counts, scan, 3, false));
  BOOST_TEST(reader.finish_page(counts, scan, 0, true));
  BOOST_TEST(!scan.parked);
  BOOST_TEST(!scan.has_to_read(0));
  BOOST_TEST(reader.finish_page(counts, scan, 1, false));
  BOOST_TEST(scan.parked);
  BOOST_TEST(ask() == (numbers{1, 30}), in_order);
  BOOST_TEST(reader.finish_page(counts, scan, 1, true));
  BOOST_TEST(ask() == (numbers{3, 30}), in_order);
  BOOST_TEST(!reader.finish_page(counts, scan, 3, true));
}

BOOST_AUTO_TEST_CASE(a_filter_that_fixes_a_topic_key_scans_one_shard) {
  const protocol::topic_keys keys{std::vector<std::string>{"cmd/+"}};
  std::vector<std::atomic<std::int64_t>> counts(16);
  for (auto& one : counts)
    one = 1;
  retained_reader reader;
  BOOST_TEST(reader.begin(1, counts, keys, "cmd/7/#", 0, 0)->parts.size()
             == 1U);
  for (const auto* topic : {"cmd/7/lock", "cmd/7/unlock"})
    BOOST_TEST(reader.must_wait(counts, keys, stored_at(1, topic)));
}

BOOST_AUTO_TEST_CASE(a_scan_among_very_many_reads_one_shard_after_the_other) {
  std::vector<std::atomic<std::int64_t>> counts(3);
  counts[0] = counts[2] = 1;
  retained_reader reader;
  for (std::uint32_t token = 1; token <= 200; ++token)
    reader.begin(token, counts, {}, "a/+", 0, 0);
  auto& scan = *reader.find(200);
  numbers asked;
  const auto note = [&](std::uint16_t shard, auto&&) {
    asked.push_back(shard);
  };
  scan.ask({}, 30, note);
  BOOST_TEST(asked == numbers{0}, in_order);
  BOOST_TEST(scan.has_to_read(2));
  BOOST_TEST(reader.finish_page(counts, scan, 0, true));
  scan.ask({}, 30, note);
  BOOST_TEST(asked == (numbers{0, 2}), in_order);
  BOOST_TEST(!reader.finish_page(counts, scan, 2, true));
}

BOOST_AUTO_TEST_CASE(packets_leave_in_order_after_their_states_are_committed) {
  qos2_journal journal;
  numbers sent;
  const auto send = [&](qos2_journal::held_packet& x) {
    sent.push_back(x.packet_identifier);
  };
  journal.record(1, {0, 1}, qos2_state::sent);
  BOOST_TEST(journal.begin_commit().value().states.size() == 1U);
  journal.hold_back(2, {});
  journal.record(3, {0, 3}, qos2_state::sent);
  BOOST_TEST(journal.begin_commit().has_value());
  BOOST_TEST(!journal.end_commit(send));
  BOOST_TEST(sent.empty());
  BOOST_TEST(journal.end_commit(send));
  BOOST_TEST(sent == (numbers{1, 2, 3}), in_order);
  BOOST_TEST(!journal.holds_publishes());
  BOOST_TEST(!journal.begin_commit().has_value());
}

BOOST_AUTO_TEST_CASE(recovery_keeps_the_order_across_an_identifier_wrap) {
  qos2_journal journal;
  protocol::client_session delivery;
  const auto wanted = journal.begin_recovery(
    delivery,
    {{{0, 7}, 1, qos2_state::sent}, {{0, 6}, 65'535, qos2_state::sent}}, {});
  BOOST_TEST(wanted.at(0) == (numbers{6, 7}), in_order);
  std::vector<protocol::outbound> page;
  page.push_back(stored_at(6)); // the shard no longer has message 7
  BOOST_TEST(journal.add_page(page));
  BOOST_TEST(journal.end_recovery(delivery) == 2U);
  numbers restored;
  delivery.for_each_in_flight(
    [&](const auto& x) { restored.push_back(x.packet_identifier); });
  BOOST_TEST(restored == (numbers{65'535, 1}), in_order);
  BOOST_REQUIRE(delivery.take_resend() != nullptr);
  BOOST_TEST(!delivery.take_resend());
  BOOST_TEST(journal.delivered_before({0, 6}));
  BOOST_TEST(!journal.delivered_before({0, 6}));
}

BOOST_AUTO_TEST_CASE(a_request_is_complete_when_its_last_part_is) {
  subscription_requests requests;
  requests.add_claim(requests.open(5, true, 77, 2), "f", {}, 0);
  BOOST_TEST(requests.open(6, true, 77, 2).token == 5U);
  BOOST_TEST(!requests.complete_part(requests.close()).has_value());
  BOOST_TEST(requests.withdraw_claims("f"));
  BOOST_TEST(!requests.withdraw_claims("f"));
  BOOST_TEST(requests.take_claim(5, "f").value().withdrawn);
  BOOST_TEST(requests.complete_part(5).value().packet_identifier == 77U);
  BOOST_TEST(requests.empty());
}

BOOST_AUTO_TEST_SUITE_END()
