#include "rules/connectors/queue_record.hpp"
#include "rules/connectors/read_positions.hpp"

#include <boost/json/parse.hpp>
#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(sources_test)

using namespace troupe::rules::connectors;
using namespace std::string_view_literals;
namespace json = boost::json;

namespace {

arrival mapped(std::string_view topic, const queue_record& from) {
  const json::object given{
    {"local", json::object{{"topic", topic}, {"max_payload_bytes", 20}}}};
  return record_mapping{checked(given, record_mapping_parameters), {"tag"}}.map(
    from);
}

bool mentions(const std::string& text, std::string_view words) {
  return text.find(words) != std::string::npos;
}

/// A partition, with or without leader epochs. Each record has its own time.
struct model_log {
  std::int32_t epoch = -1;
  std::int64_t now_ms = 1'000;
  std::int64_t first = 0;
  std::vector<record_mark> records{};
  std::int64_t fetched = 0; ///< the reader's next offset

  void append(int count) {
    for (; count != 0; --count, ++now_ms)
      records.push_back(
        {std::ssize(records), hash_of_record("", now_ms), epoch, now_ms});
  }
  void lose(int count) {
    records.erase(records.end() - count, records.end());
    epoch += epoch < 0 ? 0 : 1;
  }
  /// Reads up to the end, and returns how many records the cursor has taken.
  int serve(read_cursor& cursor) {
    int taken = 0;
    for (bool is_at_end = false;;) {
      if (const auto offset = cursor.take_seek())
        fetched = *offset < 0 ? first : *offset;
      else if (is_at_end)
        return taken;
      is_at_end = fetched == std::ssize(records);
      if (fetched < first || fetched > std::ssize(records))
        BOOST_REQUIRE(cursor.on_refusal({first, std::ssize(records)}));
      else if (is_at_end)
        cursor.on_end(fetched);
      else
        taken += cursor.on_record(records[static_cast<std::size_t>(fetched++)])
                   ? 1
                   : 0;
    }
  }
};

} // namespace

BOOST_AUTO_TEST_CASE(a_record_gives_a_message_and_the_columns_for_rules) {
  const std::pair<std::string_view, std::string_view> headers[] = {
    {"h", "7"}, {"binary", "\xff"}};
  const troupe::rules::sql::member more[] = {
    {"tag", troupe::rules::sql::value::text("t")}};
  const auto made =
    mapped("${tag}/${key}/${headers.h}/${value.n}", {.topic = "in",
                                                     .offset = 3,
                                                     .written_ms = 9,
                                                     .key = "k",
                                                     .value = R"({"n":1})",
                                                     .headers = headers,
                                                     .more_columns = more});
  BOOST_TEST(made.defect == "");
  BOOST_TEST(made.local_topic == "t/k/7/1");
  BOOST_TEST(made.payload == R"({"n":1})");
  BOOST_TEST(made.properties == "\x26\0\1h\0\0017"sv);
  BOOST_TEST(made.qos == 1);
  BOOST_TEST(json::parse(made.columns) == json::parse(R"({
    "topic": "in", "key": "k", "headers": {"h": "7", "binary": "\ufffd"},
    "offset": 3, "ts": 9, "tag": "t"})"));
}

BOOST_AUTO_TEST_CASE(a_record_without_a_valid_topic_has_a_defect) {
  const std::string deep(128, '/');
  const std::optional<std::string_view> keys[] = {
    std::nullopt, "", "+", "a/#", "\xff", "a\0"sv, "$SYS", deep};
  for (const auto& key : keys) {
    const auto made = mapped("${key}/cmd", {.place = "offset 5", .key = key});
    BOOST_TEST(made.local_topic == "");
    BOOST_TEST(mentions(made.defect, "offset 5"));
  }
  BOOST_TEST(mapped("a/${value.n}", {.value = "{"}).defect != "");
  BOOST_TEST(mapped("", {}).defect == "");
}

BOOST_AUTO_TEST_CASE(a_record_that_is_too_large_keeps_its_topic_for_a_replay) {
  const std::string value(21, 'x');
  const auto made = mapped("a", {.value = value});
  BOOST_TEST(made.local_topic == "a");
  BOOST_TEST(mentions(made.defect, "21 bytes"));
  BOOST_TEST(mapped("a", {.value = value.substr(1)}).defect == "");
}

BOOST_AUTO_TEST_CASE(a_template_that_can_give_no_topic_is_refused) {
  for (const auto* topic :
       {"${payload}", "${.}", "a/#", "$SYS/${key}", "${key"})
    BOOST_CHECK_THROW(mapped(topic, {}), bad_setting);
}

BOOST_AUTO_TEST_CASE(a_cursor_takes_exactly_the_records_behind_a_cut) {
  for (const int epoch : {-1, 0})
    for (const int lost : {0, 1, 3, 64, 65, 600, 700})
      for (const int added : {0, 1, 3, 30, 800}) {
        BOOST_TEST_INFO_SCOPE(epoch << ' ' << lost << ' ' << added);
        model_log log{epoch};
        read_cursor cursor;
        log.append(700);
        BOOST_TEST(log.serve(cursor) == 700);
        log.lose(lost);
        log.append(added);
        cursor.check();
        BOOST_TEST(log.serve(cursor) == added);
        BOOST_TEST(cursor.take_gap().empty() == (lost == 0));
        cursor.check();
        log.append(1);
        BOOST_TEST(log.serve(cursor) == 1);
        BOOST_TEST(cursor.take_gap() == "");
      }
}

BOOST_AUTO_TEST_CASE(a_new_epoch_reveals_a_cut_without_a_clock_or_a_reconnect) {
  model_log log{0};
  read_cursor cursor;
  log.append(10);
  log.serve(cursor);
  log.lose(3);
  log.now_ms = 1;
  log.append(30);
  BOOST_TEST(log.serve(cursor) == 30);
}

BOOST_AUTO_TEST_CASE(a_cut_that_no_time_shows_is_reported_and_repeats_nothing) {
  model_log log;
  read_cursor cursor;
  log.append(10);
  log.serve(cursor);
  log.lose(3);
  log.now_ms = 1;
  log.append(30);
  cursor.check();
  BOOST_TEST(log.serve(cursor) == 27);
  BOOST_TEST(mentions(cursor.take_gap(), "timestamps"));
}

BOOST_AUTO_TEST_CASE(retention_is_a_gap_only_if_it_has_deleted_unread_records) {
  for (const int first : {5, 8}) {
    model_log log;
    read_cursor cursor;
    log.append(5);
    log.serve(cursor);
    log.append(4);
    log.first = first;
    BOOST_TEST(cursor.behind({first, 9}) == static_cast<unsigned>(9 - first));
    cursor.check();
    BOOST_TEST(log.serve(cursor) == 9 - first);
    const auto gap = cursor.take_gap();
    BOOST_TEST((first == 5 ? gap.empty() : mentions(gap, "5 to 7")));
  }
}

BOOST_AUTO_TEST_CASE(a_late_first_start_skips_an_old_record_from_the_future) {
  model_log log;
  log.append(500);
  log.records[250].written_ms = 9'999;
  read_positions positions{{.started_ms = 1'299}};
  BOOST_TEST(
    !positions.place_at_first_start("0", 500).committable().has_value());
  read_positions later{{.notes = positions.encode()}};
  BOOST_TEST(log.serve(*later.find("0")) == 200);
  BOOST_TEST(later.find("0")->take_gap() == "");
}

BOOST_AUTO_TEST_CASE(only_an_operator_moves_a_stored_position_back) {
  using author = group_offset::author;
  read_positions stored{{.revision = 1}};
  stored.place("0", {9});
  const auto next = [&](std::uint64_t revision,
                        std::optional<group_offset> committed) {
    return read_positions{{.notes = stored.encode(), .revision = revision}}
      .resume("0", committed)
      ->position()
      .next;
  };
  BOOST_TEST(next(2, std::nullopt) == 9);
  BOOST_TEST(next(1, group_offset{0, author::unknown}) == 9);
  BOOST_TEST(next(2, group_offset{0, author::unknown}) == 0);
  BOOST_TEST(next(1, group_offset{5, author::other}) == 5);
  BOOST_TEST(next(2, group_offset{5, author::troupe}) == 9);
  BOOST_TEST(next(1, group_offset{12, author::troupe}) == 9);
  BOOST_TEST(next(2, group_offset{12, author::troupe}) == 12);
}

BOOST_AUTO_TEST_CASE(a_topic_with_another_id_is_read_from_its_beginning) {
  read_positions positions{source_memory{}};
  const auto& cursor = positions.place("0", {9});
  for (const auto* id : {"a", "", "a"})
    BOOST_TEST(!positions.set_topic_id(id));
  BOOST_TEST(positions.set_topic_id("b"));
  BOOST_TEST(cursor.position().next == -1);
}

BOOST_AUTO_TEST_SUITE_END()
