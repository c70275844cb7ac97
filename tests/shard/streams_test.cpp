// Streams in one shard: what they keep, their indexes, and their retention.

#include "protocol/origin.hpp"
#include "shard/state/checksum_scan.hpp"
#include "shard/streams/stream_codec.hpp"
#include "shard/streams/stream_scan.hpp"
#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(streams_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
constexpr std::uint64_t plant_id = 7;
constexpr std::int64_t hour_ms = 3'600'000;
constexpr std::uint64_t megabyte = std::uint64_t{1} << 20;

stream_definition plant(std::uint64_t max_bytes = megabyte) {
  return {plant_id, "plant", "", "plant/#", hour_ms, max_bytes};
}

put_record_command defining(const std::vector<stream_definition>& all) {
  return {std::string{streams_record}, encode_stream_part(all),
          put_record_command::any};
}

publish_command reading(std::string_view topic, std::string_view payload,
                        std::string_view client_id = "meter",
                        qos level = qos::at_least_once) {
  const auto message = make_message(topic, payload, {.qos = level});
  return {troupe::protocol::with_origin(*message, {.client_id = client_id}),
          {},
          0,
          0,
          true};
}

shard_options options_of(std::uint16_t number, std::size_t shards) {
  shard_options made;
  made.shard = number;
  made.shards = shards;
  made.times = test_times;
  return made;
}

stream_page page_of(const durable_shard& from, const stream_read_query& query) {
  const auto* stream = from.state.streams().find(query.selection.stream);
  if (auto page = read_resident_stream(stream, query))
    return std::move(*page);
  return read_stored_stream(from.disk, from.made_with.shard, query,
                            stream != nullptr ? stream->row.floor : 0);
}

struct replay {
  std::vector<std::string> payloads{};
  std::size_t pages = 0;
  std::uint64_t examined_bytes = 0;
};

replay read_all(const durable_shard& from,
                const stream_selection& wanted = {plant_id},
                std::uint64_t after = 0, std::uint32_t limit = 1'000) {
  replay made;
  for (bool at_end = false; !at_end; ++made.pages) {
    const auto page = page_of(from, {wanted, after, limit});
    BOOST_TEST_REQUIRE(page.exists);
    BOOST_TEST_REQUIRE(page.messages.size() <= limit);
    BOOST_TEST_REQUIRE((page.at_end || page.examined > after));
    for (const auto& message : page.messages)
      made.payloads.push_back(message.payload);
    made.examined_bytes += page.examined_bytes;
    after = page.examined;
    at_end = page.at_end;
  }
  return made;
}

std::size_t segment_rows(const durable_shard& of) {
  std::size_t count = 0;
  for (const auto& row : of.disk.rows(row_family::applied))
    count += row.first.starts_with(segment_keys(of.made_with.shard)) ? 1U : 0U;
  return count;
}

std::uint64_t position_at(time_point at) {
  return static_cast<std::uint64_t>(test_times.to_stored(at)) * 1'000;
}

struct plant_shard {
  plant_shard() { replica(defining({plant()})); }
  stream_segment total() const {
    return replica.state.streams().usage({}).rows.at(0).total;
  }
  durable_shard replica{options_of(0, 1)};
};

} // namespace

BOOST_FIXTURE_TEST_CASE(a_stream_keeps_qos_1_and_2_of_its_filter, plant_shard) {
  BOOST_TEST(replica.state.may_store("plant/1"));
  replica(reading("plant/1", "one"));
  replica(reading("plant/1", "zero", "meter", qos::at_most_once));
  replica(reading("office/1", "other"));
  replica(reading("plant", "two", "pump", qos::exactly_once));
  for (int round = 0; round < 2; ++round) { // from memory, and from the disk
    const auto page = page_of(replica, {{plant_id}, 0, 10});
    BOOST_TEST_REQUIRE(page.messages.size() == 2U);
    const auto& last = page.messages.back();
    BOOST_TEST((last.topic == "plant" && last.payload == "two"
                && last.publisher == "pump" && last.qos == qos::exactly_once));
    BOOST_TEST(last.position == position_at(replica.now) + 1);
    replica.snapshot();
    BOOST_TEST(replica.state.streams().resident_count() == 0U);
  }
}

BOOST_FIXTURE_TEST_CASE(a_session_over_its_quota_does_not_stop_a_stream,
                        plant_shard) {
  hold_command hold{"hog", {}, true, {}, 0};
  hold.subscription.filter = "plant/#";
  hold.subscription.options.maximum_qos = qos::at_least_once;
  replica(hold);
  replica.snapshot();
  BOOST_TEST_REQUIRE(replica.rows.filters.size() == 1U);
  replica(
    limits_command{.full_filters = {replica.rows.filters.begin()->first}});
  replica(reading("plant/1", "one"));
  BOOST_TEST(read_all(replica).payloads == lines{"one"}, each);
  replica.snapshot();
  BOOST_TEST(replica.rows.messages.empty());
}

BOOST_AUTO_TEST_CASE(a_tenants_stream_lacks_the_topics_outside_its_prefix) {
  durable_shard replica{options_of(0, 1)};
  replica(defining({{plant_id, "all", "north", "north/#", hour_ms, megabyte}}));
  for (const auto* topic : {"north", "north/", "north/a", "south/a"})
    replica(reading(topic, topic));
  BOOST_TEST(read_all(replica).payloads == lines{"north/a"}, each);
}

BOOST_AUTO_TEST_CASE(shard_0_passes_the_definitions_on_to_the_others) {
  durable_shard first{options_of(0, 3)};
  durable_shard last{options_of(2, 3)};
  first(defining({plant()}));
  std::vector<std::uint16_t> targets;
  first.state.for_each_forward([&](std::uint16_t to, const forward_command& x) {
    targets.push_back(to);
    if (to == 2)
      last(x);
  });
  BOOST_TEST(targets.size() == 2U);
  BOOST_TEST(last.state.may_store("plant/1"));
  BOOST_TEST(last.state.records().all().empty());
}

BOOST_AUTO_TEST_CASE(an_earlier_cluster_version_has_no_streams) {
  auto options = options_of(0, 2);
  options.max_version = 8;
  durable_shard replica{options};
  replica(defining({plant()}));
  BOOST_TEST(replica.state.streams().empty());
}

BOOST_FIXTURE_TEST_CASE(every_selection_equals_a_plain_search, plant_shard) {
  struct sent {
    std::string topic;
    std::string client_id;
    std::uint64_t position;
  };
  std::vector<sent> all;
  for (int i = 0; i < 400; ++i) {
    // The first segments have more topics than the index is used for.
    const auto device = std::to_string(i < 150 ? i % 101 : i % 7);
    const auto topic = "plant/" + device + (i % 3 == 0 ? "" : "/heat");
    replica(reading(topic, std::to_string(i), "meter-" + device));
    all.push_back({topic, "meter-" + device, total().last});
    replica.now += i < 150 ? 1ms : 1'000ms;
    if (i % 130 == 129)
      replica.snapshot();
  }
  BOOST_TEST_REQUIRE(replica.state.streams().find(plant_id)->row.segments.size()
                     > 4U);
  for (const auto* filter : {"#", "plant/#", "plant/1", "plant/1/#", "plant/+",
                             "plant/+/heat", "+/3/heat", "plant/none"})
    for (const auto* publisher : {"", "meter-1"})
      for (const std::uint32_t limit : {7U, 1'000U}) {
        const auto after = limit == 7 ? all[40].position : 0;
        const auto up_to = all[limit == 7 ? 395 : 300].position;
        lines expected;
        for (std::size_t i = 0; i < all.size(); ++i)
          if (troupe::protocol::matches(filter, all[i].topic)
              && (*publisher == '\0' || all[i].client_id == publisher)
              && all[i].position > after && all[i].position <= up_to)
            expected.push_back(std::to_string(i));
        const auto found =
          read_all(replica, {plant_id, filter, publisher, up_to}, after, limit);
        BOOST_TEST((found.payloads == expected), filter << ' ' << publisher);
      }
}

BOOST_FIXTURE_TEST_CASE(indexes_and_times_examine_no_other_message,
                        plant_shard) {
  for (int i = 0; i < 1'000; ++i) {
    const auto device = std::to_string(i % 100);
    replica(reading("plant/" + device + "/heat", "21", "meter-" + device));
    replica.now += 1s;
  }
  replica.snapshot();
  const auto whole = read_all(replica).examined_bytes;
  for (const auto& wanted : {stream_selection{plant_id, "plant/7/heat"},
                             stream_selection{plant_id, "plant/7/#"},
                             stream_selection{plant_id, "#", "meter-7"}}) {
    const auto found = read_all(replica, wanted);
    BOOST_TEST(found.payloads.size() == 10U);
    BOOST_TEST(found.examined_bytes <= whole / 100);
  }
  const auto recent =
    read_all(replica, {plant_id}, position_at(replica.now - 5s) - 1);
  BOOST_TEST(recent.payloads.size() == 5U);
  BOOST_TEST(recent.examined_bytes <= whole / 190);
}

BOOST_FIXTURE_TEST_CASE(retention_removes_messages_with_all_their_rows,
                        plant_shard) {
  replica(reading("plant/1", "old"));
  const auto old_position = total().last;
  replica.wait(30min);
  replica(reading("plant/1", "new"));
  replica.snapshot();
  BOOST_TEST(segment_rows(replica) == 6U);
  replica.wait(30min);
  BOOST_TEST(total().messages == 2U);
  BOOST_TEST((replica.state.next_due() == replica.now + 1ms));
  replica.wait(1ms);
  // The disk still has the message, but no reader gets it.
  BOOST_TEST(read_all(replica).payloads == lines{"new"}, each);
  BOOST_TEST(page_of(replica, {{plant_id}, 1, 1}).floor == old_position);
  replica.snapshot();
  BOOST_TEST(segment_rows(replica) == 3U);
  replica.wait(30min);
  replica.snapshot();
  BOOST_TEST(segment_rows(replica) == 0U);
  BOOST_TEST(!replica.state.next_due());
}

BOOST_FIXTURE_TEST_CASE(a_full_stream_loses_its_oldest_messages, plant_shard) {
  const std::string padding(10'000, 'x');
  for (int i = 0; i < 300; ++i) {
    replica(reading("plant/1", std::to_string(i) + padding));
    BOOST_TEST_REQUIRE(total().bytes <= megabyte);
    if (i % 70 == 0)
      replica.snapshot();
  }
  replica.snapshot();
  BOOST_TEST(total().bytes > megabyte / 100 * 95);
  BOOST_TEST(segment_rows(replica) == 3 * total().messages);
  const auto kept = read_all(replica).payloads;
  BOOST_TEST(kept.size() == total().messages);
  BOOST_TEST(kept.back().starts_with("299"));
  replica(defining({plant(megabyte / 4)}));
  BOOST_TEST(total().bytes <= megabyte / 4);
}

BOOST_FIXTURE_TEST_CASE(a_deleted_stream_leaves_no_row, plant_shard) {
  auto other = plant();
  other.id = plant_id + 1;
  replica(defining({plant(), other}));
  replica(reading("plant/1", "both"));
  replica.snapshot();
  replica(defining({other}));
  replica.snapshot();
  BOOST_TEST(!page_of(replica, {{plant_id}, 0, 1}).exists);
  BOOST_TEST(!replica.disk.get(row_family::applied, stream_key(0, plant_id)));
  BOOST_TEST(segment_rows(replica) == 3U);
  BOOST_TEST(read_all(replica, {other.id}).payloads == lines{"both"}, each);
}

BOOST_AUTO_TEST_CASE(flushes_and_restarts_do_not_change_the_rows) {
  const auto checksum_with = [](int flush_every) {
    auto replica = std::make_unique<durable_shard>(options_of(0, 1));
    (*replica)(defining({plant(megabyte / 64)}));
    for (int i = 1; i <= 120; ++i) {
      (*replica)(reading("plant/" + std::to_string(i % 5), std::to_string(i)));
      replica->wait(i % 50 == 0 ? 50min : 0min);
      if (i % flush_every == 0)
        replica->snapshot();
      if (i % (flush_every + 16) == 0)
        replica = replica->started_again();
    }
    replica->snapshot();
    checksum_scan scan{replica->disk, 0};
    while (!scan.step(megabyte)) {
    }
    return scan.result().at("stream");
  };
  const auto once = checksum_with(1'000);
  BOOST_TEST(checksum_with(1) == once);
  BOOST_TEST(checksum_with(37) == once);
}

BOOST_FIXTURE_TEST_CASE(damaged_rows_are_refused, plant_shard) {
  replica(reading("plant/1", "one"));
  replica.snapshot();
  struct nobody final : row_target {
  } target;
  const auto load = [&](const std::string& key, const std::string& value) {
    load_row(row_family::applied, key, value, 0, test_times, target);
  };
  std::size_t checked_rows = 0;
  for (const auto& row : replica.disk.rows(row_family::applied)) {
    if (row.first < stream_keys(0))
      continue;
    ++checked_rows;
    load(row.first, row.second);
    BOOST_CHECK_THROW(load(row.first.substr(0, 10), row.second), record_error);
    BOOST_CHECK_THROW(load(row.first, row.second + 'x'), record_error);
  }
  BOOST_TEST(checked_rows == 4U);
}

BOOST_AUTO_TEST_CASE(a_readers_subscription_is_stored_and_holds_nothing) {
  session_row row;
  row.record = std::make_shared<session_record>();
  auto& subscription = row.record->subscriptions.emplace_back();
  subscription.filter = "$stream/plant";
  subscription.options.maximum_qos = qos::at_least_once;
  subscription.stream_cursor = std::make_shared<const std::string>("cursor");
  struct last_session final : row_target {
    session_row found;
    void load_session(const std::string&, session_row&& x) override {
      found = std::move(x);
    }
  } target;
  load_row(row_family::session, session_key(0, "reader"),
           encode_row(row, test_times), 0, test_times, target);
  const auto& loaded = target.found.record->subscriptions.at(0);
  BOOST_TEST((loaded.share_name.empty() && !loaded.held()));
  BOOST_TEST((loaded.stream_cursor && *loaded.stream_cursor == "cursor"));
}

BOOST_AUTO_TEST_SUITE_END()
