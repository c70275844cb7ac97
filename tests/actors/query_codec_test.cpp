// Queries, their answers and a shard's totals as parts of the feed's messages.

#include "tests/actors/feed_support.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

BOOST_AUTO_TEST_SUITE(query_codec_test)

using namespace troupe::actors;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

constexpr auto asker = shard::life_of(2, 3);

feed_request request_with_queries() {
  const std::vector<shard_query> queries{
    status_query{},
    session_query{"atm", true},
    sessions_query{"after",
                   7,
                   {"id", "user", {"ann", ""}, "north"},
                   {"t", "l", "a", "b", "m", "w", "s", 0}},
    users_query{{"a", "b"}},
    delayed_query{{11, 12}, 13, true, "t"},
    groups_query{{"g", "f/#"}, 14},
    backlogs_query{},
    device_values_query{{std::string{"key"}, std::string{}}},
    device_scan_query{{"prefix"}, "after", 5'000},
    device_status_query{},
    answer_holds_query{"filter"},
    shard::stream_read_query{{1, "f/#", "atm", 2}, 3, 4, 5, true},
    shard::stream_usage_query{{5, 6}, true},
    shard::audit_query{
      {"k", "w", "p", "f", "m", "n", "s", "d", "t", "a", "b"}, 1, 2, 3},
    filters_query{"after", 4}};
  feed_request request{.life = asker};
  request.reads.reserve(queries.size());
  for (const auto& query : queries)
    request.reads.push_back({1, query});
  return request;
}

offline_session sample_session() {
  offline_session session;
  session.client_id = "atm";
  session.user_name = "ann";
  session.expiry_interval = 60;
  session.expires_in = std::chrono::seconds{0};
  session.subscriptions.push_back({"g", "f/#", {}, 3, false});
  session.in_flight = 4;
  session.cursors.push_back({1, 5});
  session.kept = 6;
  session.kept_messages.push_back(
    {feed_message("kept"), troupe::protocol::qos::exactly_once, 7});
  session.has_will = true;
  session.tenant = "north";
  return session;
}

feed_frame frame_with_answers() {
  const std::vector<shard_answer> answers{
    shard_status{1, 2, true, {3, 1'001}},
    session_answer{sample_session(), {4, 5, 1, asker}},
    session_page{{sample_session(), {}}, "next"},
    session_users{{"ann", ""}},
    delayed_page{{{{6, 7}, feed_message("later")}}, delayed_position{8, 9}, 10},
    group_page{{{{"g", "f"}, 11, true, 12, 13}}, shard::filter_name{"h", "f"}},
    largest_backlogs{{{14, 15, "atm", 16, 17, true}}},
    query_failure{"the disk is gone"},
    device_values{{"value", "", std::nullopt}},
    device_row_page{{std::pair{"key", "value"}}, "next"},
    device_status{{1, 2, 3, 4, 5}, {{6, 7}}, -8, 9, 10},
    answer_hold_page{{{"atm", "g", "f"}}, "next"},
    shard::stream_page{
      true,
      true,
      1,
      2,
      3,
      4,
      {{5, troupe::protocol::qos::exactly_once, "t", "payload", "", "atm"}}},
    shard::stream_usages{{{6, {7, 8, 9, 10}, {{12, 13, 14, 15}}}}, 11},
    shard::audit_answer{
      {shard::audit_match{"rank", "line"}},
      1,
      {shard::audit_chain{2, "sort", "north", 3, 4, 5, 6, 7, 8, 9, "hash"}}},
    filter_page{{{"f/#", 10}}, "next"}};
  feed_frame frame{.life = asker};
  frame.items.reserve(answers.size() + 1);
  for (const auto& answer : answers)
    frame.items.emplace_back(read_answer{
      1, subscription_committed{}, std::make_shared<shard_answer>(answer)});
  frame.items.emplace_back(std::make_shared<const shard_totals>(
    shard_totals{{18, 19, 20, 21},
                 {22, 23},
                 true,
                 {{"north", 24}, {"south", 5'000'000'000}},
                 {{"north", {25, 26, 27, 28, 29}}},
                 {{"south", {30, 31, true}}}}));
  return frame;
}

template <class Query>
const Query& query_at(const feed_request& request, std::size_t place) {
  return std::get<Query>(std::get<shard_query>(request.reads.at(place).query));
}

template <class Answer>
const Answer& answer_at(const feed_frame& frame, std::size_t place) {
  return std::get<Answer>(
    *std::get<read_answer>(frame.items.at(place)).of_query);
}

/// Counts the changed bytes that are refused. No other error may occur.
template <class Decode>
std::size_t refused_changes(const std::string& bytes, Decode decode) {
  std::size_t refused = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    for (const int bits : {0x01, 0xFF}) {
      auto changed = bytes;
      changed[i] = static_cast<char>(changed[i] ^ bits);
      try {
        decode(feed_bytes(changed));
      } catch (const shard::record_error&) {
        ++refused;
      }
    }
  return refused;
}

} // namespace

BOOST_AUTO_TEST_CASE(every_kind_of_query_survives_the_wire) {
  const auto bytes = encode_feed_request(request_with_queries());
  const auto got = decode_feed_request(feed_bytes(bytes));
  BOOST_TEST((encode_feed_request(got) == bytes));
  std::set<std::size_t> kinds;
  for (const auto& read : got.reads)
    kinds.insert(std::get<shard_query>(read.query).index());
  BOOST_TEST(kinds.size() == std::variant_size_v<shard_query_variant>);
  BOOST_TEST(query_at<session_query>(got, 1).with_messages);
  const auto& sessions = query_at<sessions_query>(got, 2);
  BOOST_TEST((sessions.after == "after" && sessions.limit == 7
              && sessions.filter.like_client_id == "id"
              && sessions.filter.like_user_name == "user"
              && sessions.filter.user_names.size() == 2
              && sessions.filter.tenant == "north"));
  const auto& wanted = sessions.subscriptions;
  BOOST_TEST(wanted.topic + wanted.like + wanted.after + wanted.before
               + wanted.match + wanted.within + wanted.share_name
             == "tlabmws");
  BOOST_TEST((wanted.qos == 0));
  BOOST_TEST(query_at<filters_query>(got, 14).limit == 4U);
  BOOST_TEST(query_at<users_query>(got, 3).client_ids.at(1) == "b");
  const auto& delayed = query_at<delayed_query>(got, 4);
  BOOST_TEST((delayed.first.due_ms == 11 && delayed.first.number == 12
              && delayed.limit == 13 && delayed.with_payloads
              && delayed.topic == "t"));
  BOOST_TEST(query_at<groups_query>(got, 5).first.filter == "f/#");
  BOOST_TEST(query_at<device_values_query>(got, 7).keys.at(0) == "key");
  const auto& scan = query_at<device_scan_query>(got, 8);
  BOOST_TEST((scan.prefixes.at(0) == "prefix" && scan.after == "after"
              && scan.limit == 5'000));
  BOOST_TEST(query_at<answer_holds_query>(got, 10).after == "filter");
  const auto& replay = query_at<shard::stream_read_query>(got, 11);
  BOOST_TEST(
    (replay.selection.filter == "f/#" && replay.selection.publisher == "atm"
     && replay.selection.up_to == 2 && replay.after == 3 && replay.limit == 4));
  BOOST_TEST((replay.max_bytes == 5 && replay.only_topics));
  BOOST_TEST(query_at<shard::stream_usage_query>(got, 12).streams.at(1) == 6U);
  BOOST_TEST(query_at<shard::stream_usage_query>(got, 12).with_segments);
  const auto& audit = query_at<shard::audit_query>(got, 13);
  BOOST_TEST((audit.filter.before == "b" && audit.count_max == 3));
}

BOOST_AUTO_TEST_CASE(every_kind_of_answer_survives_the_wire) {
  const auto sent = frame_with_answers();
  const auto bytes = encode_feed_frame(sent, feed_times);
  const auto got = decode_feed_frame(feed_bytes(bytes), feed_times);
  BOOST_TEST((encode_feed_frame(got, feed_times) == bytes));
  BOOST_TEST_REQUIRE(got.items.size()
                     == std::variant_size_v<shard_answer_variant> + 1);
  const auto& status = answer_at<shard_status>(got, 0);
  BOOST_TEST((status.last_sequence == 1 && status.offline_sessions == 2
              && status.forwards_sink_holds
              && status.client_nodes.at(1) == 1'001));
  BOOST_TEST(answer_at<session_answer>(got, 1).owner.slot == 4U);
  const auto& rows = answer_at<session_page>(got, 2).rows;
  BOOST_TEST((rows.at(0).expires_in && !rows.at(1).expires_in));
  BOOST_TEST((rows[0].user_name == "ann" && rows[0].expiry_interval == 60
              && rows[0].in_flight == 4 && rows[0].kept == 6 && rows[0].has_will
              && rows[0].cursors.at(0).sequence == 5
              && rows[0].subscriptions.at(0).identifier == 3
              && rows[0].kept_messages.at(0).packet_identifier == 7));
  BOOST_TEST((rows[0].tenant == "north" && rows[1].tenant.empty()));
  BOOST_TEST(answer_at<session_users>(got, 3).names.at(0) == "ann");
  const auto& delayed = answer_at<delayed_page>(got, 4);
  BOOST_TEST((delayed.rows.at(0).message->topic() == "later"
              && delayed.next.value().number == 9 && delayed.total == 10));
  const auto& groups = answer_at<group_page>(got, 5);
  BOOST_TEST((groups.rows.at(0).members == 11 && groups.rows[0].declared
              && groups.rows[0].leased == 12 && groups.rows[0].backlog == 13
              && groups.next.value().share_name == "h"));
  const auto& backlog = answer_at<largest_backlogs>(got, 6).rows.at(0);
  BOOST_TEST((backlog.shard == 14 && backlog.filter == 15
              && backlog.messages == 16 && backlog.bytes == 17
              && backlog.refused));
  BOOST_TEST(answer_at<query_failure>(got, 7).message == "the disk is gone");
  BOOST_TEST((answer_at<device_values>(got, 8).values
              == answer_at<device_values>(sent, 8).values));
  const auto& page = answer_at<device_row_page>(got, 9);
  BOOST_TEST((page.rows.at(0).second == "value" && page.next == "next"));
  const auto& fleet = answer_at<device_status>(got, 10);
  BOOST_TEST((fleet.counts.disabled == 5 && fleet.lost.at(0).life == 7
              && fleet.clock_lead_ms == -8 && fleet.wall_ms == 9
              && fleet.job_changes == 10));
  const auto& holds = answer_at<answer_hold_page>(got, 11);
  BOOST_TEST((holds.rows.at(0).share_name == "g" && holds.next == "next"));
  const auto& replay = answer_at<shard::stream_page>(got, 12);
  BOOST_TEST((replay.exists && replay.at_end && replay.floor == 1
              && replay.examined == 3
              && replay.messages.at(0).publisher == "atm"));
  const auto& usage = answer_at<shard::stream_usages>(got, 13);
  BOOST_TEST(usage.rows.at(0).segments.at(0).last == 13U);
  BOOST_TEST((usage.rows.at(0).total.bytes == 10 && usage.free_bytes == 11));
  const auto& audit = answer_at<shard::audit_answer>(got, 14);
  BOOST_TEST(
    (audit.matches.at(0).line == "line" && audit.chains.at(0).sequence == 9));
  BOOST_TEST((*std::get<shard_totals_ptr>(got.items.back())
              == *std::get<shard_totals_ptr>(sent.items.back())));
}

BOOST_AUTO_TEST_CASE(the_session_counts_of_tenants_survive_the_wire) {
  for (const std::uint64_t tenants : {0U, 1U, 1'000U}) {
    shard_totals sent;
    for (std::uint64_t i = 0; i < tenants; ++i)
      sent.tenant_sessions[std::string(60, 't') + std::to_string(i)] =
        (i << 32U) + 1;
    feed_frame frame{.life = asker};
    frame.items.emplace_back(std::make_shared<const shard_totals>(sent));
    const auto bytes = encode_feed_frame(frame, feed_times);
    const auto got = decode_feed_frame(feed_bytes(bytes), feed_times);
    BOOST_TEST((*std::get<shard_totals_ptr>(got.items.at(0)) == sent));
  }
}

BOOST_AUTO_TEST_CASE(changed_bytes_are_refused_or_read) {
  BOOST_TEST(refused_changes(encode_feed_request(request_with_queries()),
                             [](troupe::protocol::bytes_view bytes) {
                               return decode_feed_request(bytes);
                             })
             != 0U);
  BOOST_TEST(
    refused_changes(encode_feed_frame(frame_with_answers(), feed_times),
                    [](troupe::protocol::bytes_view bytes) {
                      return decode_feed_frame(bytes, feed_times);
                    })
    != 0U);
}

BOOST_AUTO_TEST_SUITE_END()
