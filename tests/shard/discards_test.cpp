// Who is reported to lose how many stored messages.

#include "base/replayed_features.hpp"
#include "shard/log_codec.hpp"
#include "tests/shard/test_cluster.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(discards_test)

using namespace troupe::shard;
using namespace troupe::test;
using troupe::protocol::drop_reason;

namespace {

const boost::test_tools::per_element one_by_one;

hold_command holding(const std::string& client_id, const std::string& filter,
                     const std::string& share_name = {}) {
  hold_command hold;
  hold.client_id = client_id;
  hold.subscription.filter = filter;
  hold.subscription.share_name = share_name;
  hold.subscription.options.maximum_qos = qos::at_least_once;
  return hold;
}

hold_command ended(hold_command hold) {
  hold.holds = false;
  hold.cause = hold_command::removal::session_ended;
  hold.loss.is_counted = true;
  return hold;
}

hold_command unsubscribed(const hold_command& hold, cursor unread) {
  auto removal = ended(hold);
  removal.cause = hold_command::removal::unsubscribed;
  removal.loss.unread.push_back(unread);
  return removal;
}

void publish_some(test_shard& to, int count, const char* topic = "t") {
  for (int i = 0; i < count; ++i)
    to.publish(make_message(topic, "x", {.at = to.now}));
}

std::string loss_line(const std::string& client_id, drop_reason why,
                      std::size_t count, std::size_t counted = 0) {
  return text(client_id, ' ', static_cast<unsigned>(why), ' ', count, ' ',
              counted);
}

lines take_losses(test_shard& of) {
  lines all;
  for (const auto& x : std::exchange(of.effects.discards, {}))
    all.push_back(loss_line(x.client_id, x.why, x.count, x.counted));
  std::sort(all.begin(), all.end());
  return all;
}

/// The disk is asked after a flush.
lines losses_after_flush(durable_shard& of) {
  of.snapshot();
  return take_losses(of);
}

/// A session with two unread messages expires.
lines losses_of_expiry(troupe::base::cluster_version version) {
  test_cluster all{1, 1, version};
  all.send(0, claim_command{"c", {1, 1, 0}, false, 60, nullptr});
  subscribe_command subscription;
  subscription.client_id = "c";
  subscription.epoch = 1;
  subscription.subscription = holding("c", "t").subscription;
  all.send(0, subscription);
  all.send(0, release_command{
                "c", {1, 1, 0}, 1, std::make_shared<session_record>(), 60});
  all.settle();
  publish_some(all[0], 2);
  all.wait(60s);
  all.settle();
  return losses_after_flush(all[0]);
}

/// A rule with two waiting messages is deleted.
lines losses_of_deleted_rule(troupe::base::cluster_version version) {
  test_cluster all{1, 1, version};
  put_record_command change{"rule", "{}", put_record_command::any};
  change.holds.push_back(holding("sink", "t"));
  all.send(0, change);
  all.settle();
  publish_some(all[0], 2);
  change.value.reset();
  change.holds.front().holds = false;
  all.send(0, change);
  all.settle();
  return losses_after_flush(all[0]);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_deleted_rule_is_reported_from_version_9_on) {
  BOOST_TEST(losses_of_deleted_rule(troupe::base::newest_cluster_version)
               == lines{loss_line("sink", drop_reason::unsubscribed, 2)},
             one_by_one);
  BOOST_TEST(
    losses_of_deleted_rule(troupe::base::features::devices.since).empty());
}

BOOST_AUTO_TEST_CASE(an_expired_session_is_reported_from_version_9_on) {
  BOOST_TEST(losses_of_expiry(troupe::base::newest_cluster_version)
               == lines{loss_line("c", drop_reason::session_ended, 2)},
             one_by_one);
  BOOST_TEST(losses_of_expiry(troupe::base::features::devices.since).empty());
}

BOOST_AUTO_TEST_CASE(messages_count_on_the_disk_and_in_memory) {
  durable_shard shard{{.shard = 3}};
  for (const char* client_id : {"a", "b", "done"})
    shard(holding(client_id, "t"));
  publish_some(shard, 300);
  shard(advance_command{"b", 100});
  shard.snapshot();
  publish_some(shard, 5);
  shard(advance_command{"done", 305});
  for (const char* client_id : {"a", "b", "done"})
    shard(ended(holding(client_id, "t")));
  BOOST_TEST(losses_after_flush(shard)
               == (lines{loss_line("a", drop_reason::session_ended, 305),
                         loss_line("b", drop_reason::session_ended, 205)}),
             one_by_one);
  shard.sweep();
  BOOST_TEST(shard.state.stored_count() == 0U);
}

BOOST_AUTO_TEST_CASE(a_message_of_two_filters_is_lost_with_the_last_one) {
  for (const bool is_on_disk : {false, true}) {
    durable_shard shard{{.shard = 3}};
    shard(holding("a", "t"));
    shard(holding("a", "+"));
    publish_some(shard, 3);
    if (is_on_disk)
      shard.snapshot();
    shard(ended(holding("a", "t")));
    BOOST_TEST(losses_after_flush(shard).empty());
    shard(ended(holding("a", "+")));
    BOOST_TEST(losses_after_flush(shard)
                 == lines{loss_line("a", drop_reason::session_ended, 3)},
               one_by_one);
  }
}

BOOST_AUTO_TEST_CASE(a_filter_of_other_topics_keeps_no_message) {
  test_shard shard;
  for (const char* filter : {"t/+/x", "t/a/y", "+/b/#", "t"})
    shard(holding("a", filter));
  publish_some(shard, 3, "t/a/x");
  publish_some(shard, 2, "t/b/x");
  shard(ended(holding("a", "t/+/x")));
  BOOST_TEST(take_losses(shard)
               == lines{loss_line("a", drop_reason::session_ended, 3)},
             one_by_one);
}

BOOST_AUTO_TEST_CASE(a_connected_client_loses_only_what_it_has_not_read) {
  durable_shard shard{{.shard = 3}};
  shard(holding("behind", "t"));
  shard(holding("level", "t"));
  publish_some(shard, 10);
  shard(unsubscribed(holding("behind", "t"), {3, 7}));
  shard(unsubscribed(holding("level", "t"), {4, 0}));
  BOOST_TEST(losses_after_flush(shard)
               == lines{loss_line("behind", drop_reason::unsubscribed, 3)},
             one_by_one);
}

BOOST_AUTO_TEST_CASE(a_sweep_keeps_the_pages_that_are_not_counted_yet) {
  durable_shard shard{{.shard = 3}};
  shard(holding("a", "t"));
  publish_some(shard, 4);
  shard.snapshot();
  shard.state.sweep(shard.now); // The disk is read after the next flush.
  shard.disk_is_slow = true;
  shard(ended(holding("a", "t")));
  shard.snapshot();
  shard.disk_is_slow = false;
  shard.answer_reads();
  BOOST_TEST(losses_after_flush(shard)
               == lines{loss_line("a", drop_reason::session_ended, 4)},
             one_by_one);
}

BOOST_AUTO_TEST_CASE(a_group_that_ends_reports_its_messages_on_the_disk_too) {
  durable_shard shard{{.shard = 3}};
  shard(holding("a", "t", "g"));
  publish_some(shard, 4);
  shard(group_done_command{"g", "t", 2});
  shard.snapshot();
  publish_some(shard, 1);
  shard(ended(holding("a", "t", "g")));
  BOOST_TEST(losses_after_flush(shard)
               == lines{loss_line("a", drop_reason::session_ended, 4, 1)},
             one_by_one);
}

BOOST_AUTO_TEST_CASE(a_retention_limit_names_each_client) {
  for (const bool in_cluster : {false, true}) {
    durable_shard shard{
      {.shard = 3, .in_cluster = in_cluster, .stored_age_max = 60s}};
    shard(holding("a", "t"));
    shard(holding("b", "t"));
    publish_some(shard, 3);
    shard(advance_command{"a", 1});
    shard.snapshot();
    shard.wait(61s);
    shard.sweep();
    BOOST_TEST(take_losses(shard)
                 == (lines{loss_line("a", drop_reason::expired, 2, 2),
                           loss_line("b", drop_reason::expired, 3, 3)}),
               one_by_one);
  }
}

BOOST_AUTO_TEST_CASE(a_shard_without_a_disk_names_who_loses_to_newer_messages) {
  test_shard shard{{.shard = 3, .stored_bytes_max = 1}};
  shard(holding("a", "t"));
  publish_some(shard, 3);
  shard.wait(1s);
  BOOST_TEST(take_losses(shard)
               == (lines{loss_line("a", drop_reason::queue_full, 1, 1),
                         loss_line("a", drop_reason::queue_full, 2, 2)}),
             one_by_one);
}

BOOST_AUTO_TEST_CASE(what_a_client_has_not_read_survives_the_log) {
  log_entry entry;
  entry.at = start_time;
  release_command release;
  release.client_id = "a";
  entry.commands.emplace_back(release);
  release.unread.emplace();
  entry.commands.emplace_back(release);
  subscribe_command subscription;
  subscription.client_id = "a";
  subscription.subscription = holding("a", "t").subscription;
  subscription.unread.push_back({1, 2});
  entry.commands.emplace_back(subscription);
  entry.commands.emplace_back(unsubscribed(holding("a", "t"), {3, 4}));
  const auto bytes = encode_entry(entry, test_times);
  const auto read =
    decode_entry(
      {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()},
      test_times)
      .commands;
  BOOST_TEST(!std::get<release_command>(read.at(0)).unread.has_value());
  BOOST_TEST(std::get<release_command>(read.at(1)).unread.value().empty());
  BOOST_TEST(std::get<subscribe_command>(read.at(2)).unread.at(0).sequence
             == 2U);
  const auto& loss = std::get<hold_command>(read.at(3)).loss;
  BOOST_TEST(loss.is_counted);
  BOOST_TEST(loss.unread.at(0).sequence == 4U);
}

BOOST_AUTO_TEST_SUITE_END()
