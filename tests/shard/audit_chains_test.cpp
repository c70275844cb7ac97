// The audit log in shard 0: repetitions, retention, and the search.

#include "shard/audit/audit_format.hpp"
#include "shard/audit/audit_search.hpp"
#include "shard/streams/stream_codec.hpp"
#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <random>

BOOST_AUTO_TEST_SUITE(audit_chains_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

audit_item item_of(std::uint64_t number, std::int64_t at_ms = 1,
                   const std::string& who = "ann") {
  const auto id = std::to_string(10'000 + number);
  return {.writer = "w",
          .number = number,
          .sort = "change",
          .at_ms = at_ms,
          .summary = audit_summary{audit_rank(at_ms, id), "change", "200",
                                   "PUT", "", "a", who, id}
                       .text(),
          .line = R"({"id":)" + id + '}'};
}

struct audited_shard {
  audited_shard() {
    shard_options made;
    made.shards = 1;
    made.times = test_times;
    replica = std::make_unique<durable_shard>(made);
    (*replica)(version_command{troupe::base::newest_cluster_version});
  }
  void append(const std::vector<audit_item>& batch) const {
    (*replica)(put_record_command{std::string{audit_batch_key},
                                  encode_audit_batch(batch),
                                  put_record_command::any});
  }
  void append_range(std::uint64_t first, std::uint64_t last,
                    bool is_from_record) const {
    std::vector<audit_item> batch;
    for (auto number = first; number <= last; ++number)
      batch.emplace_back(item_of(number)).is_from_record = is_from_record;
    append(batch);
  }
  audit_answer search(const audit_query& query) const {
    return audit_search{replica->state.audit().streams(), query}.run(
      &replica->disk);
  }
  std::uint64_t total() const { return search({{}, 0, 1, 1'000}).count; }

  std::unique_ptr<durable_shard> replica;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(files_and_records_store_an_entry_once, audited_shard) {
  append_range(6, 10, true); // Another node has only the latest ones.
  append_range(1, 8, false);
  replica->snapshot();
  replica = replica->started_again();
  append_range(1, 12, false);
  append_range(6, 11, true);
  BOOST_TEST(total() == 12U);
  BOOST_TEST(replica->state.audit().chains().at(0).sequence == 12U);
  BOOST_TEST(replica->state.streams().empty());
}

BOOST_FIXTURE_TEST_CASE(entries_end_for_good_after_180_days, audited_shard) {
  append_range(1, 3, false);
  replica->snapshot();
  replica = replica->started_again();
  replica->now += std::chrono::days{179};
  (*replica)(time_command{});
  append_range(4, 4, false);
  BOOST_TEST(total() == 4U);
  replica->now += std::chrono::days{2};
  BOOST_TEST((replica->state.next_due().value() < replica->now));
  (*replica)(time_command{});
  append_range(1, 4, false); // A node's file still has them.
  BOOST_TEST(total() == 1U);
}

BOOST_FIXTURE_TEST_CASE(the_indexes_find_what_a_full_scan_finds,
                        audited_shard) {
  std::minstd_rand dice{7};
  const std::vector<std::string> words{"", "an", "ann", "ann b", "bob"};
  const auto word = [&] { return words[dice() % words.size()]; };
  std::map<std::string, audit_item> by_rank;
  for (std::uint64_t number = 1; number <= 650; ++number) {
    // Entries arrive out of order.
    const auto at_ms = static_cast<std::int64_t>(number + dice() % 100);
    auto item = item_of(number, at_ms, word());
    item.tenant = number % 3 == 0 ? "north" : "";
    add_audit_field(item.devices, word());
    append({item});
    by_rank[item.summary.substr(0, audit_rank_size)] = item;
    if (number % 100 == 0)
      replica->snapshot();
    if (number % 140 == 0) // The next segment begins.
      replica->now += std::chrono::days{3};
  }
  for (int round = 0; round < 300; ++round) {
    const audit_query query{
      {.who = word(),
       .device = round % 2 == 0 ? word() : "",
       .tenant = round % 5 == 0 ? "north" : "",
       .after = audit_rank_at(static_cast<std::int64_t>(300 + dice() % 600)),
       .before = audit_rank_at(static_cast<std::int64_t>(dice() % 300))},
      dice() % 5,
      1 + dice() % 20,
      dice() % 200};
    std::vector<const audit_item*> expected;
    for (const auto& [rank, item] : by_rank)
      if (matches_audit_entry(query.filter, item.summary, item.tenant,
                              item.devices))
        expected.push_back(&item);
    const auto found = search(query);
    const auto counted =
      std::max(query.count_max, query.skip + query.limit) + 1;
    BOOST_TEST_REQUIRE(std::min(found.count, counted)
                       == std::min(expected.size(), counted));
    const auto skipped = std::min(query.skip, expected.size());
    BOOST_TEST_REQUIRE(found.matches.size()
                       == std::min(query.limit, expected.size() - skipped));
    for (std::size_t i = 0; i < found.matches.size(); ++i)
      BOOST_TEST_REQUIRE(found.matches[i].line.substr(0, 11) + '}'
                         == expected[skipped + i]->line);
  }
}

BOOST_AUTO_TEST_SUITE_END()
