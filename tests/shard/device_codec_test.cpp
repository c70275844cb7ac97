// The topics of devices, and the encoding of their log entries and rows.

#include "shard/log_codec.hpp"
#include "tests/shard/device_support.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

BOOST_AUTO_TEST_SUITE(device_codec_test)

using namespace troupe::devices;
using namespace troupe::test;
namespace shard = troupe::shard;

namespace {

timeline_event full_event() {
  return {timeline_kind::job, 1, "fw", "FAILED", "reason", "address",
          {{"attempt", "2"}}, 3};
}

} // namespace

BOOST_AUTO_TEST_CASE(topics_are_classified) {
  const std::vector<std::pair<std::string, topic_kind>> cases{
    {"a", topic_kind::none},
    {"a b/shadow/get", topic_kind::none},
    {"a.b/shadow/get", topic_kind::shadow_get},
    {"+/shadow/get", topic_kind::none},
    {"a/telemetry", topic_kind::ordinary},
    {"a/shadow/update", topic_kind::shadow_update},
    {"a/shadow/name/accepted/get", topic_kind::shadow_get},
    {"a/shadow/name/n/delete", topic_kind::shadow_delete},
    {"a/shadow/name//get", topic_kind::reserved},
    {"a/shadow/other", topic_kind::reserved},
    {"a/shadow/name/n/update/delta", topic_kind::answer},
    {"a/shadow/get/rejected", topic_kind::answer},
    {"a/jobs/get", topic_kind::jobs_get},
    {"a/jobs/start-next", topic_kind::jobs_start_next},
    {"a/jobs/$next/get", topic_kind::job_get},
    {"a/jobs/notify/update", topic_kind::job_update},
    {"a/jobs/$next/update", topic_kind::job_invalid},
    {"a/jobs/notify-next", topic_kind::answer},
    {"a/jobs/" + std::string(600, 'x'), topic_kind::reserved}};
  for (const auto& one : cases)
    BOOST_TEST((parse_topic("$aws/things/" + one.first).kind == one.second),
               one.first);
  BOOST_TEST(answering_device("$aws/things/a/jobs/notify") == "a");
  BOOST_TEST(answering_device("$aws/things/a/jobs/+/accepted").empty());
}

BOOST_AUTO_TEST_CASE(each_change_survives_the_log) {
  const device_settings settings{
    "atm",
    "17",
    "north",
    false,
    "gateway",
    {{"floor", "2"}},
    {{"id", credential_type::certificate, "ab", 3}}};
  const job_plan plan{"fw",
                      "north",
                      4,
                      job_state::paused,
                      "{}",
                      time_window{5, 6, -7},
                      8,
                      9,
                      {{"name", "id", "key"}},
                      "http://files",
                      10,
                      true};
  const std::vector<change> changes{
    {put_devices{{{"a", 1, 2, settings}}}},
    {delete_devices{{{"a", 1, 2}}}},
    {put_kind{{"atm", 1, 2, "reported", "desired"}}},
    {report_presence{{{"a", false, 1, 2, 3, 4, "reason"}}}},
    {release_lost{{std::string{"a"}, std::string{"b"}}}},
    {call_shadow{"topic", "payload", "north", true}},
    {put_job{plan}},
    {put_job{plan, true}},
    {queue_executions{"fw", 1, std::string(2, '\0'), "next", {"a"}}},
    {update_executions{"fw", execution_action::announce, {"a"}}},
    {erase_job{"fw"}},
    {put_file_part{"file", 1, std::string{}}},
    {put_file_part{"file", 1, std::nullopt}},
    {update_roster{"job", {roster_entry{"roster", "atm", 3}}, true}},
    {mirror_holds{{{"client", "group", "filter"}}}},
    {report_receipts{
      "a",
      {{{1, 2}, receipt_report::kind::dropped, receipt_reason::refused, 3}}}},
    {erase_receipts{{receipt_id{1, 2}}}},
    {set_clock_lead{-1}},
    {note_events{{{"a", full_event(), "north"}}}}};
  std::set<std::size_t> kinds;
  for (const auto& one : changes) {
    shard::log_entry entry;
    entry.at = start_time;
    entry.commands.emplace_back(
      shard::device_command{std::make_shared<const change>(one)});
    const auto bytes = shard::encode_entry(entry, test_times);
    const auto decoded = shard::decode_entry(
      {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()},
      test_times);
    BOOST_TEST(
      (*std::get<shard::device_command>(decoded.commands.at(0)).change == one),
      "kind " << one.what.index());
    kinds.insert(one.what.index());
  }
  BOOST_TEST(kinds.size() == std::variant_size_v<decltype(change::what)>);
}

BOOST_AUTO_TEST_CASE(rows_come_back_whole_and_damaged_ones_are_refused) {
  const auto check = []<class Row>(const Row& row) {
    const auto bytes = shard::encode_device_row(row);
    BOOST_TEST((shard::decode_device_row<Row>(bytes) == row));
    for (std::size_t i = 0; i < bytes.size(); ++i)
      BOOST_CHECK_THROW(shard::decode_device_row<Row>(bytes.substr(0, i)),
                        shard::record_error);
  };
  check(device{
    "a",
    1,
    2,
    3,
    4,
    5,
    settings_in("17"),
    {presence_status::offline, true, 6, 7, "reason", "address", 8, {9, 10}, 11},
    {{"screen", 12}},
    13,
    {"fw"},
    {14, 15, 16}});
  check(full_event());
  check(execution{"fw",
                  "a",
                  1,
                  2,
                  execution_status::removed,
                  3,
                  4,
                  5,
                  6,
                  7,
                  8,
                  9,
                  {{"step", "1"}},
                  {{execution_status::timed_out, 10, {{"step", "2"}}}}});
  check(job_progress{
    1, "cursor", {{{1, 2, 3, 4, 5, 6, 7, 8}, 9, 10}}, {11, 12}, true});
  check(device_totals{{1, 2, 3, 4, 5}, {{{6, 7}, 8}}, 9, 10, -11, 12});
  check(receipt{{{1, 2}, "north", "a", 3, 4, 5, 6, -7},
                "topic",
                8,
                receipt_state::expired,
                receipt_reason::max_age,
                9,
                10,
                11});
  check(waiting_receipts{{{{1, 2}, 3, 4}}});
  check(shadow{1, "state", "metadata"});
  BOOST_CHECK_THROW(shard::check_device_row("?", {}), shard::record_error);
}

BOOST_AUTO_TEST_SUITE_END()
