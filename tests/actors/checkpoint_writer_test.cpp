// What a durable session's record keeps, without a reactor.

#include "actors/clients/session/checkpoint_writer.hpp"
#include "actors/clients/session/qos2_journal.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(checkpoint_writer_test)

using namespace troupe;
using namespace troupe::actors;
using protocol::qos;

namespace {

using texts = std::vector<std::string>;
using identifiers = std::vector<std::uint16_t>;
const auto one_by_one = boost::test_tools::per_element();

texts topics_of(const std::vector<shard::kept_message>& kept) {
  texts all;
  for (const auto& x : kept)
    all.emplace_back(x.what.message->topic());
  return all;
}

/// All its stored messages are in shard 0.
struct writing_session {
  static protocol::outbound own(std::string_view topic,
                                qos level = qos::at_least_once) {
    protocol::outbound x;
    x.message = protocol::message::make({.topic = topic, .qos = level});
    x.qos = level;
    return x;
  }
  protocol::outbound stored(std::string_view topic,
                            qos level = qos::at_least_once) {
    auto x = own(topic, level);
    x.position = {0, ++last};
    backlog.track(0).accept(last);
    return x;
  }
  checkpoint_writer::session_parts parts() {
    return {delivery,
            backlog,
            retained,
            [](auto) { return true; },
            [](auto) { return false; },
            [](const auto&) {}};
  }
  shard::checkpoint_command write() {
    return writer.write(parts(), false).value_or(shard::checkpoint_command{});
  }

  std::uint64_t last = 0;
  protocol::client_session delivery;
  catch_up backlog;
  retained_reader retained;
  checkpoint_writer writer;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(acknowledgements_in_order_copy_nothing,
                        writing_session) {
  const auto first = delivery.start(stored("a"));
  delivery.start(stored("b"));
  delivery.on_puback(first);
  const auto written = write();
  BOOST_TEST(written.kept.empty());
  BOOST_TEST(written.cursors.at(0).sequence == 1U);
  BOOST_TEST(!writer.uses_record());
}

BOOST_FIXTURE_TEST_CASE(an_overtaken_message_is_copied_once, writing_session) {
  const auto skipped = delivery.start(stored("a"));
  delivery.on_puback(delivery.start(stored("b")));
  delivery.start(stored("c"));
  auto written = write();
  BOOST_TEST(topics_of(written.kept) == texts{"a"}, one_by_one);
  BOOST_TEST(written.cursors.at(0).sequence == 2U);
  BOOST_TEST(writer.uses_record());
  written = write();
  BOOST_TEST(written.kept.empty());
  BOOST_TEST(written.open == identifiers{skipped}, one_by_one);
  delivery.on_puback(skipped);
  BOOST_TEST(writer.write(parts(), false).value().open.empty());
  BOOST_TEST(!writer.write(parts(), false).has_value());
}

BOOST_FIXTURE_TEST_CASE(the_copies_of_one_position_are_adopted_together,
                        writing_session) {
  auto message = stored("a");
  delivery.start(shard::copy_of(message));
  const auto second = delivery.start(shard::copy_of(message));
  delivery.start(std::move(message));
  delivery.on_puback(second);
  const auto written = write();
  BOOST_TEST(written.kept.size() == 2U);
  BOOST_TEST(written.cursors.at(0).sequence == 1U);
}

BOOST_FIXTURE_TEST_CASE(qos_1_in_front_of_qos_2_leaves_the_backlog,
                        writing_session) {
  delivery.start(stored("a"));
  delivery.start(stored("b", qos::exactly_once));
  BOOST_TEST(writer.is_behind(delivery));
  const auto written = write();
  BOOST_TEST(topics_of(written.kept) == texts{"a"}, one_by_one);
  BOOST_TEST(written.cursors.at(0).sequence == 1U);
  BOOST_TEST(!writer.is_behind(delivery));
}

BOOST_FIXTURE_TEST_CASE(open_qos_1_behind_a_cursor_needs_a_further_checkpoint,
                        writing_session) {
  delivery.start(stored("a"));
  writer.write(parts(), true);
  delivery.start(stored("b", qos::exactly_once));
  BOOST_TEST(writer.is_behind(delivery));
}

BOOST_FIXTURE_TEST_CASE(restored_live_messages_wait_for_a_resumed_scan,
                        writing_session) {
  std::vector<std::atomic<std::int64_t>> counts(1);
  counts[0] = 1;
  retained.resume(1, counts, {"a/+", 1, 0, {{0, ""}}});
  auto scanned = own("a/1");
  scanned.retain = true;
  BOOST_TEST(!retained.hold_restored(counts, {}, scanned));
  auto live = own("a/2");
  const auto row = protocol::message::make({.topic = "a/2", .retain = true});
  live.message = row;
  BOOST_TEST(retained.hold_restored(counts, {}, live));
  BOOST_TEST(retained.comes_live(*retained.find(1), *row, {0, 1}, true, 0));
  BOOST_TEST(
    !retained.comes_live(*retained.find(1), *scanned.message, {0, 1}, true, 0));
}

BOOST_FIXTURE_TEST_CASE(the_record_repeats_a_cursor_that_has_bypassed_it,
                        writing_session) {
  delivery.on_puback(delivery.start(stored("a")));
  BOOST_TEST(write().cursors.size() == 1U);
  BOOST_TEST(writer.is_behind(delivery));
  BOOST_TEST(writer.write(parts(), true).value().cursors.at(0).sequence == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_recovered_message_waits_for_its_cursor,
                        writing_session) {
  auto recovered = own("b", qos::exactly_once);
  recovered.position = {0, 2};
  delivery.restore({std::move(recovered), 9});
  delivery.enqueue_accepted(stored("a"));
  backlog.track(0).accept(2);
  BOOST_TEST(write().kept.empty());
  BOOST_TEST(writer.release(parts(), {}).left_to_shards == 2U);
}

BOOST_FIXTURE_TEST_CASE(unsent_messages_keep_their_order_and_are_copied_once,
                        writing_session) {
  delivery.enqueue_accepted(stored("a"));
  delivery.enqueue_accepted(own("b"));
  delivery.enqueue_accepted(stored("c"));
  BOOST_TEST(topics_of(write().kept) == (texts{"a", "b"}), one_by_one);
  protocol::outbound first;
  BOOST_REQUIRE(delivery.take_queued(first));
  delivery.enqueue_accepted(own("d"));
  const auto written = write();
  BOOST_TEST(written.still_unsent == 1U);
  BOOST_TEST(topics_of(written.kept) == (texts{"c", "d"}), one_by_one);
}

BOOST_FIXTURE_TEST_CASE(a_message_that_its_shard_may_lack_is_released_with_it,
                        writing_session) {
  delivery.enqueue_accepted(stored("a"));
  backlog.track(0).mark_uncertain(last);
  delivery.enqueue_accepted(stored("b"));
  const auto owed = writer.release(parts(), {});
  BOOST_TEST(topics_of(owed.record->kept) == texts{"a"}, one_by_one);
  BOOST_TEST(owed.record->cursors.at(0).sequence == 1U);
  BOOST_TEST(owed.left_to_shards == 1U);
}

BOOST_FIXTURE_TEST_CASE(the_end_of_an_identifier_does_not_end_its_next_message,
                        writing_session) {
  qos2_journal journal;
  journal.record(1, {}, shard::outbound_state::state::finished);
  journal.record_sent(
    *delivery.in_flight_with(delivery.start(own("a", qos::exactly_once))),
    false);
  const auto states = journal.begin_commit().value().states;
  BOOST_REQUIRE(states.size() == 1U);
  BOOST_TEST((states[0].now == shard::outbound_state::state::sent));
}

BOOST_AUTO_TEST_SUITE_END()
