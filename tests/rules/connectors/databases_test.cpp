// The parts of the connectors of databases and queues that need no server.
#include "net/drivers/error_codes.hpp"
#include "rules/connectors/database/cursors.hpp"
#include "rules/connectors/database/sql_action.hpp"
#include "rules/connectors/rabbitmq/confirms.hpp"
#include "rules/connectors/redis/redis_action.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/connectors/writer_lineage.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(databases_test)

using namespace troupe::rules::connectors;
namespace sql = troupe::rules::sql;

namespace {

using kind = outcome::kind;
using texts = std::vector<std::string>;
constexpr auto postgresql = sql_dialect::postgresql;
constexpr auto mysql = sql_dialect::mysql;

record at(std::uint64_t sequence, std::uint32_t item, std::int64_t received_ms,
          std::uint16_t shard = 3) {
  return {{shard, item, sequence, received_ms}, {}, {}};
}

/// The indices of those written, then the rows, where the table has sequence
/// 10, item 1 and time 500 for shard 3.
std::string after(const std::vector<record>& batch) {
  cursors rows{"ab", batch};
  rows.load(texts{"ab", "3", "10", "1", "500"});
  std::string written;
  for (const auto* one : rows.advance(batch))
    written += std::to_string(one - batch.data()) + " ";
  return written + rows.values();
}

std::string parts_of(const action& how, std::string_view output) {
  sql::arena memory;
  record made;
  how.render(*sql::parse_json(output, memory), memory, made);
  std::string all;
  for (const auto& part : made.parts)
    all += part ? "<" + *part + ">" : "NULL";
  return all;
}

bool is_refused(std::string_view source, sql_dialect dialect,
                std::string_view saying) {
  try {
    sql_action{source, dialect}.text(2);
    return false;
  } catch (const bad_setting& refusal) {
    return std::string_view{refusal.what()}.find(saying) != std::string::npos;
  }
}

BOOST_AUTO_TEST_CASE(records_up_to_the_cursor_are_passed_over) {
  BOOST_TEST(after({at(9, 5, 400), at(10, 1, 500)}) == "('ab',3,10,1,500)");
  BOOST_TEST(after({at(10, 1, 500), at(10, 2, 500), at(11, 0, 501)})
             == "1 2 ('ab',3,11,0,501)");
}

BOOST_AUTO_TEST_CASE(a_cursor_keeps_the_greatest_time) {
  BOOST_TEST(after({at(11, 0, 300)}) == "0 ('ab',3,11,0,500)");
}

BOOST_AUTO_TEST_CASE(a_cursor_follows_data_that_went_back) {
  BOOST_TEST(after({at(4, 0, 200), at(5, 0, 900), at(6, 0, 900)})
             == "1 2 ('ab',3,6,0,900)");
}

BOOST_AUTO_TEST_CASE(a_backup_may_be_older_than_the_greatest_jump_of_a_clock) {
  auto fresh = at(5, 0, 300);
  fresh.at.clock_lead_ms = 600;
  BOOST_TEST(after({fresh, fresh}) == "0 ('ab',3,5,0,900)");
}

/// A cursor table that several writers share, with one shard. All messages have
/// the same time, so that clocks decide nothing.
class shared_table {
public:
  /// Returns the sequences that become rows. Each has its remainder by 2 as its
  /// slot, and the hundreds choose the topic within the slot.
  std::string send(const writer_lineage& writer,
                   const std::vector<std::uint64_t>& sequences,
                   bool is_ahead = false,
                   std::optional<std::uint32_t> passes = {}) {
    std::vector<record> batch;
    batch.reserve(sequences.size());
    for (const auto sequence : sequences) {
      auto& one = batch.emplace_back(at(sequence, 0, 500, 0));
      one.writers = writer.writers_of(0, sequence);
      one.order_key = static_cast<std::uint32_t>(
        sequence % 2 + sequence / 100 * record::slots);
      one.passes = passes;
      one.is_ahead = is_ahead;
    }
    cursors rows{"0123456789abcdef", batch};
    auto asked = rows.select_slots("t") + rows.select_inherited("t");
    if (const auto shard = rows.shared())
      asked += shard->condition() + ';';
    for (const auto& row : rows.moved())
      asked += row.condition() + ';';
    for (const auto& [key, sequence] : sequences_)
      if (const auto number = std::to_string(key.second);
          asked.find(key.first + "' AND shard=" + number + ';')
            != std::string::npos
          || asked.find(key.first + "',") != std::string::npos
          || asked.find(key.first + "')") != std::string::npos)
        rows.load(
          texts{key.first, number, std::to_string(sequence), "0", "500"});
    lacks_history = rows.lacks_history_of(batch.front());
    std::string written;
    for (const auto* one : rows.advance(batch))
      written += std::to_string(one->at.sequence);
    for (const auto& row : rows.moved())
      sequences_[{std::string{row.sink}, row.at.shard}] = row.at.sequence;
    return written;
  }

  bool lacks_history = false; ///< at the last send

private:
  std::map<std::pair<std::string, std::uint16_t>, std::uint64_t> sequences_;
};

writer_lineage restored(writer_lineage from, std::string id,
                        std::uint64_t last_sequence) {
  from.begin_writer(std::move(id), {last_sequence});
  return writer_lineage{from.to_record()};
}

BOOST_FIXTURE_TEST_CASE(a_restored_writer_never_moves_the_old_cursor,
                        shared_table) {
  const auto copy = restored({}, "a", 3);
  BOOST_TEST(send({}, {1, 2}) == "12");
  BOOST_TEST(send(copy, {1, 2, 3, 4, 5}) == "345");
  BOOST_TEST(send(copy, {2, 3, 4, 5, 6}) == "6");
  BOOST_TEST(send({}, {2, 3, 4, 5}) == "345");
}

BOOST_FIXTURE_TEST_CASE(the_old_cursor_covers_only_the_backup, shared_table) {
  send({}, {9});
  BOOST_TEST(send(restored({}, "a", 3), {2, 3, 4, 5}) == "45");
  BOOST_TEST(send(restored({}, "b", 3), {2, 3, 4, 5}) == "45");
}

BOOST_FIXTURE_TEST_CASE(a_second_restore_reads_both_ancestors, shared_table) {
  const auto first = restored({}, "a", 2);
  send({}, {9});
  BOOST_TEST(send(restored(first, "b", 3), {2, 3, 4, 5}) == "345");
  send(first, {9});
  BOOST_TEST(send(restored(first, "c", 4), {2, 3, 4, 5}) == "5");
}

BOOST_FIXTURE_TEST_CASE(copies_of_one_writer_write_its_messages_once,
                        shared_table) {
  BOOST_TEST(send(restored({}, "a", 4), {1, 2}) == "12");
  BOOST_TEST(lacks_history);
  BOOST_TEST(send(restored({}, "b", 4), {1, 2, 3, 4, 5}) == "345");
  BOOST_TEST(!lacks_history);
  BOOST_TEST(send(restored({}, "a", 4), {3, 4, 5}) == "5");
  // An older backup, a newer one, and a backup of a copy.
  BOOST_TEST(send(restored({}, "c", 2), {1, 2, 3}) == "3");
  BOOST_TEST(send(restored({}, "d", 6), {4, 5, 6, 7}) == "567");
  BOOST_TEST(send(restored(restored({}, "e", 6), "f", 7), {6, 7}) == "7");
}

BOOST_FIXTURE_TEST_CASE(a_bypass_covers_its_slot_without_one_topic,
                        shared_table) {
  BOOST_TEST(send({}, {100, 102}, true, 0) == "100102");
  BOOST_TEST(send({}, {102, 104}, true, 0) == "104");
  // A former leader believes that another topic fails.
  BOOST_CHECK_THROW(send({}, {2}, true, 16), failure);
  BOOST_TEST(send(restored({}, "a", 200), {2, 100, 106}) == "2106");
  BOOST_TEST(send({}, {2, 100}, true) == "2");
  BOOST_TEST(send({}, {2, 4, 100, 102, 104, 106}) == "106");
  BOOST_TEST(send({}, {200}, true, 16) == "200");
  BOOST_TEST(send({}, {108, 200}) == "108");
}

BOOST_FIXTURE_TEST_CASE(what_is_written_ahead_is_not_written_again_in_order,
                        shared_table) {
  BOOST_TEST(send({}, {1}) == "1");
  BOOST_TEST(send({}, {1, 3, 5}, true) == "35");
  BOOST_TEST(send({}, {3, 5, 7}, true) == "7");
  BOOST_TEST(send({}, {2, 3, 4, 5, 6, 7, 8}) == "2468");
  BOOST_TEST(send({}, {2, 4, 6, 8, 10}, true) == "10");
}

BOOST_FIXTURE_TEST_CASE(a_copy_skips_what_its_original_has_written_ahead,
                        shared_table) {
  send({}, {2, 4, 6}, true);
  BOOST_TEST(send(restored({}, "a", 4), {1, 2, 3, 4, 5, 6}) == "1356");
}

BOOST_AUTO_TEST_CASE(a_shard_that_a_split_has_added_inherits_nothing) {
  BOOST_TEST(restored({}, "a", 4).writers_of(7, 6).size() == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_shard_that_began_again_inherits_nothing,
                        shared_table) {
  send({}, {9});
  BOOST_TEST(send(restored(restored({}, "a", 5), "b", 0), {1, 2}) == "12");
}

BOOST_AUTO_TEST_CASE(a_lineage_forgets_its_oldest_writers) {
  writer_lineage lineage;
  for (std::uint64_t i = 1; i <= 20; ++i)
    lineage = restored(lineage, std::to_string(i), i);
  BOOST_TEST(lineage.writers_of(0, 1).front() == "12");
  BOOST_TEST(lineage.writers_of(0, 20).front() == "19");
  BOOST_TEST(lineage.writers_of(0, 21).front() == "20");
}

BOOST_AUTO_TEST_CASE(each_shard_has_its_own_cursor) {
  BOOST_TEST(after({at(2, 0, 1, 7), at(2, 0, 1), at(1, 0, 1, 0)})
             == "0 2 ('ab',0,1,0,1),('ab',3,10,1,500),('ab',7,2,0,1)");
}

BOOST_AUTO_TEST_CASE(records_without_a_position_move_no_cursor) {
  BOOST_TEST(after({at(0, 0, 1), at(0, 0, 900), at(0, 0, 1, 7)})
             == "0 1 2 ('ab',3,10,1,500)");
}

BOOST_AUTO_TEST_CASE(a_damaged_cursor_is_not_guessed_at) {
  BOOST_CHECK_THROW(cursors("ab", {}).load(texts{"ab", "3", "-1", "0", "0"}),
                    failure);
}

BOOST_AUTO_TEST_CASE(placeholders_become_parameters) {
  constexpr auto source = "CALL p(${a}, ${b}, ${c}, ${d}, 'it''s ${a}/${b}');";
  constexpr auto output = R"({"a":"'; --","b":true,"c":null})";
  const sql_action numbered{source, postgresql}, marked{source, mysql};
  BOOST_TEST(numbered.text() == "CALL p($1, $2, $3, $4, $5)");
  BOOST_TEST(marked.text() == "CALL p(?, ?, ?, ?, ?)");
  BOOST_TEST(parts_of(numbered, output)
             == "<'; --><true>NULLNULL<it's '; --/true>");
  BOOST_TEST(parts_of(marked, output)
             == "<'; --><1>NULLNULL<it's '; --/true><tittt>");
}

BOOST_AUTO_TEST_CASE(mysql_gets_numbers_unless_a_column_is_compared_with_them) {
  const auto types = [](const char* source, const char* output) {
    const auto parts = parts_of(sql_action{source, mysql}, output);
    return parts.substr(parts.rfind('<'));
  };
  BOOST_TEST(
    types("CALL p(${a}, ${b}, ${c}, ${d}, ${e}, '${a}')",
          R"({"a":1,"b":0.1,"c":1e30,"d":89860012345678901234,"e":"1"})")
    == "<idfdtt>");
  BOOST_TEST(types("UPDATE t SET n = n + ${a}, m = ${a} * 2 WHERE k = ${a} OR "
                   "${a} <> `k` OR k IN (${a}, 'x', ${a}) OR ${a} > ${a}",
                   R"({"a":0})")
             == "<iittttii>");
}

BOOST_AUTO_TEST_CASE(only_a_cursor_behind_its_last_commit_shows_a_loss) {
  const texts writers{""};
  expected_cursor expected{{.shard = 3, .item = 1, .sequence = 10}, writers};
  record next;
  next.at = {.shard = 3, .sequence = 20};
  next.expected = &expected;
  const auto row = [&](const char* sequence, const char* item) {
    cursors made{"ab", {&next, 1}};
    made.load(texts{"ab", "3", sequence, item, "500"});
    return made;
  };
  BOOST_TEST(!row("10", "1").find_losses());
  BOOST_TEST(!row("12", "0").find_losses()); // by another node
  BOOST_TEST(!expected.found_behind);
  BOOST_TEST(row("10", "0").find_losses());
  BOOST_CHECK_THROW(row("4", "2").pass(next), failure);
  BOOST_TEST(expected.found_behind.value().sequence == 4U);
}

BOOST_AUTO_TEST_CASE(quotes_and_comments_are_read_as_the_server_reads_them) {
  const sql_action first{
    R"(SELECT '\', E'\';', $x$';$x$ ? /* /* ${no} */ ' */ ${a} --')",
    postgresql};
  BOOST_TEST(first.text() == R"(SELECT '\', E'\';', $x$';$x$ ? $1)");
  BOOST_TEST(parts_of(first, R"({"a":1})") == "<1>");
  const sql_action second{R"(SELECT /*+ x */ '\'?', `;`, 1--${a} # ')", mysql};
  BOOST_TEST(second.text() == R"(SELECT /*+ x */ '\'?', `;`, 1--?)");
}

BOOST_AUTO_TEST_CASE(what_cannot_be_bound_is_refused_with_the_remedy) {
  for (const auto dialect : {postgresql, mysql}) {
    for (const auto* source : {"DELETE FROM t_${a}", "SELECT ${a}0",
                               R"(SELECT "${a}")", R"(SELECT '\n${a}')"})
      BOOST_TEST(is_refused(source, dialect, "write it alone"), source);
    for (const auto* source : {"", ";", "COMMIT", "SELECT 1; SELECT 2", "${a}"})
      BOOST_TEST(is_refused(source, dialect, "must be one"), source);
    BOOST_TEST(is_refused("SELECT 'a", dialect, "not closed"));
    BOOST_TEST(is_refused("SELECT $1, ?", dialect, "name a field"));
    BOOST_TEST(is_refused("SELECT ${a", dialect, "line 1, column"));
  }
}

BOOST_AUTO_TEST_CASE(each_prefix_of_a_statement_is_taken_or_refused) {
  constexpr std::string_view source =
    R"(INSERT INTO s."t" (a, b) /* c */ VALUES ('${a}''', f($q$x$q$, E'\\')) ON CONFLICT DO NOTHING)";
  for (const auto dialect : {postgresql, mysql})
    for (std::size_t size = 0; size <= source.size(); ++size)
      BOOST_CHECK_NO_THROW(is_refused(source.substr(0, size), dialect, ""));
}

BOOST_AUTO_TEST_CASE(only_a_plain_insert_can_be_a_copy) {
  const auto target = [](const std::string& rest) {
    return sql_action{"insert into " + rest, postgresql}.copy_target();
  };
  BOOST_TEST(target(R"(s."T"(a, b) values (${a}, '${b}');)")
             == R"(s."T"(a, b))");
  for (const auto* rest :
       {"t values (${a})", "t (a) values (${a}::int)",
        "t (a, b) values (${a}, 1)", "t (a, b) values (${a} + ${b})",
        "t (a.b) values (${a}, ${b})",
        "t (a) values (${a}) on conflict do nothing"})
    BOOST_TEST(target(rest).empty(), rest);
}

BOOST_AUTO_TEST_CASE(rows_share_a_statement_only_if_they_are_independent) {
  const auto two = [](const std::string& rest, sql_dialect dialect) {
    const sql_action made{"INSERT INTO t " + rest, dialect};
    return made.rows_max() > 1 ? made.text(2) : "";
  };
  BOOST_TEST(
    two("VALUES (f(${a}), ${b}) ON CONFLICT DO NOTHING", postgresql)
    == "INSERT INTO t VALUES (f($1), $2),(f($3), $4) ON CONFLICT DO NOTHING");
  BOOST_TEST(
    two("VALUES (${a}) ON DUPLICATE KEY UPDATE n = n + 1", mysql)
    == "INSERT INTO t VALUES (?),(?) ON DUPLICATE KEY UPDATE n = n + 1");
  BOOST_TEST(
    two("VALUES (${a}) ON DUPLICATE KEY UPDATE n = ${a}", mysql).empty());
  for (const auto* rest : {"VALUES (${a}) ON CONFLICT (a) DO UPDATE SET n = 1",
                           "VALUES (${a}, (SELECT max(n) FROM t))",
                           "VALUES (${a}), (1)", "VALUES (${a}) LIMIT 1"})
    BOOST_TEST(two(rest, postgresql).empty(), rest);
}

BOOST_AUTO_TEST_CASE(only_errors_about_values_blame_a_record) {
  BOOST_CHECK(kind_of_pgsql_error("22P02") == kind::rejected);
  BOOST_CHECK(kind_of_pgsql_error("2200H") == kind::misconfigured);
  BOOST_CHECK(kind_of_pgsql_error("42P01") == kind::misconfigured);
  for (const auto* sqlstate : {"", "40P01", "53100", "25006", "XX000"})
    BOOST_CHECK(kind_of_pgsql_error(sqlstate) == kind::unavailable);
  BOOST_CHECK(kind_of_pgsql_error("42501", "aclcheck_error")
              == kind::misconfigured);
  for (const unsigned number : {3819, 4036, 4040})
    BOOST_CHECK(kind_of_mysql_error(number, "HY000", "Error in JSON text")
                == kind::rejected);
  for (const unsigned number : {4035, 4036, 4037, 4038, 4039})
    BOOST_CHECK(kind_of_mysql_error(number, "HY000", "Need retry")
                == kind::unavailable);
  BOOST_CHECK(kind_of_mysql_error(5061, "54023") == kind::unavailable);
  BOOST_CHECK(kind_of_mysql_error(7605, "22000") == kind::unavailable);
  BOOST_CHECK(kind_of_mysql_error(1052, "23000") == kind::misconfigured);
  BOOST_CHECK(kind_of_pgsql_error("54000", "GetNewMultiXactId")
              == kind::unavailable);
  BOOST_CHECK(kind_of_pgsql_error("54000", "index_form_tuple")
              == kind::rejected);
  BOOST_CHECK(kind_of_mysql_error(1136, "21S01") == kind::misconfigured);
  BOOST_CHECK(kind_of_mysql_error(1226, "42000") == kind::unavailable);
}

BOOST_AUTO_TEST_CASE(a_list_is_spread_only_in_the_place_of_a_field) {
  const std::string list = R"(["map_to_redis_hset_args","f","a b"])";
  const auto parts = [&](const texts& command) {
    return parts_of(redis_action{command}, R"({"x":)" + list + "}");
  };
  BOOST_TEST(parts({"hset", "k", "${x}", "g", "${x}"})
             == "<HSET><k><f><a b><g><" + list + ">");
  BOOST_TEST(parts({"XADD", "k", "MAXLEN", "9", "*", "${x}"})
             == "<XADD><k><MAXLEN><9><*><f><a b>");
  BOOST_TEST(parts({"DEL", "k", "${x}"}) == "<DEL><k><" + list + ">");
  BOOST_CHECK_THROW(parts({"HSET", "k", "${missing}"}), unfit_output);
  BOOST_CHECK_THROW(parts({"SET", "k:${missing}", "v"}), unfit_output);
  BOOST_CHECK_THROW(parts({"HSET", "k", "f", "${missing}"}), unfit_output);
}

BOOST_AUTO_TEST_CASE(no_message_chooses_a_command_or_changes_the_connection) {
  for (const auto& command : {texts{}, texts{"${a}"}, texts{"SET a b"},
                              texts{"exec"}, texts{"SET", "${"}})
    BOOST_CHECK_THROW(redis_action{command}, bad_setting);
}

BOOST_AUTO_TEST_CASE(a_wrong_key_is_the_fault_of_whoever_chose_it) {
  const redis_action fixed{texts{"INCR", "k"}}, chosen{texts{"INCR", "${k}"}};
  BOOST_CHECK(fixed.kind_of("WRONGTYPE Operation") == kind::misconfigured);
  BOOST_CHECK(chosen.kind_of("WRONGTYPE Operation") == kind::rejected);
  BOOST_CHECK(chosen.kind_of("READONLY You can't") == kind::unavailable);
  BOOST_CHECK(chosen.kind_of("ERR Error running script (call to f_0): "
                             "@user_script:1: -READONLY You can't")
              == kind::unavailable);
}

BOOST_AUTO_TEST_CASE(confirms_count_up_to_the_first_gap) {
  confirms answers{11, 4};
  answers.acknowledge(10, true);
  answers.acknowledge(13, false);
  BOOST_TEST(answers.taken() == 0U);
  answers.acknowledge(12, true);
  BOOST_TEST(answers.taken() == 3U);
  BOOST_TEST(!answers.settled());
}

BOOST_AUTO_TEST_CASE(a_returned_message_is_not_taken_though_it_is_confirmed) {
  confirms answers{1, 4};
  answers.refuse(2, false, misconfigured("no route"));
  answers.refuse(3, false, unavailable("full"));
  answers.acknowledge(4, true);
  BOOST_TEST(answers.settled());
  BOOST_TEST(answers.taken() == 1U);
  BOOST_CHECK(answers.refusal()->kind == kind::misconfigured);
}

} // namespace

BOOST_AUTO_TEST_SUITE_END()
