// When scheduled backups are due, and which ones retention may delete.

#include "base/time_text.hpp"
#include "server/backup/backup_history.hpp"
#include "server/backup/backup_schedule.hpp"
#include "server/backup/s3_backup.hpp"

#include <boost/test/unit_test.hpp>

#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(backup_schedule_test)

using troupe::server::backup_history;
using troupe::server::backup_schedule;
using troupe::server::s3_folder;
using troupe::server::scheduled_backup;

namespace {

/// @param day_and_time  such as `01T12:00`, in UTC.
std::int64_t in_july(const std::string& day_and_time) {
  return troupe::base::read_time("2026-07-" + day_and_time + ":00Z").value();
}

backup_schedule schedule_of(const std::string& text) {
  const auto parsed = backup_schedule::parse(text);
  BOOST_REQUIRE_MESSAGE(static_cast<bool>(parsed), text);
  return *parsed;
}

scheduled_backup upload_named(const std::string& suffix) {
  return {"scheduled-" + suffix, "a", "s3://bucket/prefix", 1'000, 0};
}

void add_success(backup_history& history, const std::string& suffix,
                 std::size_t keep) {
  auto run = upload_named(suffix);
  history.begin(run);
  run.bytes = 100;
  history.succeed(run, keep);
}

/// The names without their prefix, each followed by a space.
std::string suffixes_of(const std::vector<scheduled_backup>& backups) {
  std::string text;
  for (const auto& backup : backups)
    text += backup.name.substr(scheduled_backup::name_prefix.size()) + ' ';
  return text;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_time_of_day_follows_its_offset) {
  const auto noon = in_july("01T12:00");
  BOOST_TEST(schedule_of("02:30+08:00").next_after(noon)
             == in_july("01T18:30"));
  BOOST_TEST(schedule_of("23:00-05:00").next_after(noon)
             == in_july("02T04:00"));
  BOOST_TEST(schedule_of("12:00Z").next_after(noon) == in_july("02T12:00"));
  BOOST_TEST(schedule_of("12:00Z").next_after(noon - 1) == noon);
  BOOST_TEST(schedule_of("12:00Z").next_after(0) == 43'200'000);
}

BOOST_AUTO_TEST_CASE(an_interval_counts_from_midnight) {
  BOOST_TEST(schedule_of("6h").next_after(in_july("01T13:17"))
             == in_july("01T18:00"));
}

BOOST_AUTO_TEST_CASE(other_texts_are_no_schedules) {
  for (const auto* text :
       {"", "02:30", "2:30Z", "24:00Z", "02:60Z", "02:30+8", "02:30.5Z",
        "02:30Z ", "6", "0s", "999ms", "366d", "-6h", "30 2 * * *"})
    BOOST_TEST(!backup_schedule::parse(text), text);
}

BOOST_AUTO_TEST_CASE(missed_runs_are_made_up_once) {
  const auto daily = schedule_of("02:30Z");
  BOOST_TEST(!daily.is_due(in_july("01T02:30"), in_july("02T02:29")));
  BOOST_TEST(daily.is_due(in_july("01T02:30"), in_july("02T02:30")));
  BOOST_TEST(daily.is_due(in_july("01T02:30"), in_july("09T15:00")));
  BOOST_TEST(!daily.is_due(in_july("09T15:00"), in_july("09T15:01")));
  BOOST_TEST(daily.is_due(in_july("09T15:00"), in_july("10T02:30")));
}

BOOST_AUTO_TEST_CASE(a_clock_that_goes_back_neither_repeats_nor_stops_runs) {
  const auto daily = schedule_of("02:30Z");
  BOOST_TEST(!daily.is_due(in_july("02T02:30"), in_july("02T02:20")));
  BOOST_TEST(!daily.is_due(in_july("02T02:30"), in_july("02T02:31")));
  BOOST_TEST(daily.is_due(in_july("20T02:30"), in_july("02T02:20")));
  BOOST_TEST(daily.is_overdue(in_july("20T02:30"), in_july("02T02:20")));
}

BOOST_AUTO_TEST_CASE(the_second_missed_run_makes_the_backup_overdue) {
  const auto last = in_july("01T02:30");
  BOOST_TEST(!schedule_of("02:30Z").is_overdue(last, in_july("03T03:29")));
  BOOST_TEST(schedule_of("02:30Z").is_overdue(last, in_july("03T03:30")));
  BOOST_TEST(!schedule_of("10m").is_overdue(last, in_july("01T02:59")));
  BOOST_TEST(schedule_of("10m").is_overdue(last, in_july("01T03:00")));
}

BOOST_AUTO_TEST_CASE(retries_slow_down_to_an_hour_or_the_period) {
  const auto daily = schedule_of("1d");
  BOOST_TEST(daily.retry_delay(1).count() == 10'000);
  BOOST_TEST(daily.retry_delay(3).count() == 40'000);
  BOOST_TEST(daily.retry_delay(4'000'000'000U).count() == 3'600'000);
  BOOST_TEST(schedule_of("1m").retry_delay(9).count() == 60'000);
}

BOOST_AUTO_TEST_CASE(only_a_success_discards_old_backups) {
  backup_history history;
  for (const auto* suffix : {"c", "b", "a"}) // Names and times order nothing.
    add_success(history, suffix, 3);
  history.begin(upload_named("refused"));
  history.fail(upload_named("refused"), "HTTP 403", false);
  history.begin(upload_named("cut"));
  history.fail(upload_named("cut"), "reset", true);
  BOOST_TEST(suffixes_of(history.kept) == "c b a ");
  BOOST_TEST(suffixes_of(history.discarded) == "cut ");
  BOOST_TEST(history.failures == 2U);
  BOOST_TEST(history.error == "reset");

  add_success(history, "d", 2);
  BOOST_TEST(suffixes_of(history.kept) == "a d ");
  BOOST_TEST(suffixes_of(history.discarded) == "cut c b ");
  BOOST_TEST(history.failures == 0U);
}

BOOST_AUTO_TEST_CASE(a_repeated_result_changes_nothing) {
  backup_history history;
  add_success(history, "a", 1);
  history.begin(upload_named("b"));
  history.fail(upload_named("b"), "reset", true);
  const auto before = history.to_record();
  history.fail(upload_named("b"), "reset", true);
  history.succeed(upload_named("a"), 1);
  history.fail(upload_named("a"), "late", true);
  BOOST_TEST(history.to_record() == before);
}

BOOST_AUTO_TEST_CASE(an_abandoned_run_cannot_succeed_later) {
  backup_history history;
  add_success(history, "good", 1);
  history.begin(upload_named("slow"));
  history.abandon();
  // The objects, and the files on its node.
  BOOST_TEST(suffixes_of(history.discarded) == "slow slow ");
  history.forget(upload_named("slow"));
  history.begin(upload_named("next"));
  history.succeed(upload_named("slow"), 1);
  BOOST_TEST(suffixes_of(history.kept) == "good ");
  BOOST_TEST(suffixes_of(history.discarded) == "slow slow ");
  BOOST_TEST(history.is_running("scheduled-next"));
}

BOOST_AUTO_TEST_CASE(backups_that_cannot_be_deleted_do_not_fill_the_record) {
  backup_history history;
  for (int i = 0; i < 700; ++i)
    add_success(history, std::to_string(i), 365);
  BOOST_TEST(history.kept.size() == 365U);
  BOOST_TEST(history.discarded.size() == 135U);
}

BOOST_AUTO_TEST_CASE(a_damaged_record_names_no_backup) {
  backup_history history;
  add_success(history, "a", 1);
  add_success(history, "b", 1);
  history.begin(upload_named("c"));
  const auto record = history.to_record();
  BOOST_TEST(backup_history::from_record(record).to_record() == record);
  const auto empty = backup_history{}.to_record();
  for (std::size_t size = 0; size < record.size(); ++size)
    BOOST_TEST(backup_history::from_record(record.substr(0, size)).to_record()
               == empty);
  for (const auto* name : {"", "..", "manual", "scheduled-a/../.."}) {
    history.discarded.front().name = name;
    BOOST_TEST(backup_history::from_record(history.to_record()).to_record()
               == empty);
  }
}

BOOST_AUTO_TEST_CASE(an_address_has_a_bucket_and_perhaps_folders) {
  const auto nested = s3_folder::parse("s3://bucket/a/b/");
  BOOST_REQUIRE(static_cast<bool>(nested));
  BOOST_TEST(nested->bucket == "bucket");
  BOOST_TEST(nested->prefix_of("c") == "a/b/c/");
  BOOST_TEST(nested->address() == "s3://bucket/a/b");
  const auto whole = s3_folder::parse("s3://bucket");
  BOOST_REQUIRE(static_cast<bool>(whole));
  BOOST_TEST(whole->prefix_of("c") == "c/");
  BOOST_TEST(whole->address() == "s3://bucket");
  for (const auto* text : {"bucket/a", "s3://", "s3:///a", "s3://b//a",
                           "s3://b/../a", "s3://b/a b", "s3://b/a?acl"})
    BOOST_TEST(!s3_folder::parse(text), text);
}

BOOST_AUTO_TEST_SUITE_END()
