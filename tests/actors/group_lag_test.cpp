// The backlog of a shared group, the age of its oldest message, and rates.

#include "actors/clients/connection/recent_rate.hpp"
#include "actors/queries/group_scan.hpp"
#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(group_lag_test)

using namespace troupe::shard;
using namespace troupe::test;
using troupe::actors::group_page;
using troupe::actors::group_scan;
using troupe::actors::group_summary;
using troupe::actors::groups_query;

namespace {

hold_command hold(std::string_view who, const std::string& filter, bool holds,
                  const std::string& share_name) {
  hold_command x{std::string{who}, {share_name, filter, {}}, holds, {}, 0};
  x.subscription.options.maximum_qos = qos::at_least_once;
  return x;
}

/// Counts the rows that are read through its cursors.
class counted_rows final : public row_source {
public:
  explicit counted_rows(const row_source& rows) : rows_(rows) {}
  std::optional<std::string> get(row_family family,
                                 const std::string& key) const override {
    return rows_.get(family, key);
  }
  std::unique_ptr<cursor> open(row_family family,
                               const std::string& prefix) const override {
    return std::make_unique<counter>(rows_.open(family, prefix), reads);
  }
  std::uint64_t estimated_bytes(row_family, const std::string&,
                                const std::string&) const override {
    return 0;
  }
  mutable std::size_t reads = 0;

private:
  struct counter final : cursor {
    counter(std::unique_ptr<cursor> rows, std::size_t& reads)
      : inner(std::move(rows)),
        count(reads) {}
    void seek(std::string_view key) override { inner->seek(key); }
    bool valid() const override { return inner->valid(); }
    void next() override { inner->next(); }
    std::string_view key() const override { return inner->key(); }
    std::string_view value() const override {
      ++count;
      return inner->value();
    }
    std::unique_ptr<cursor> inner;
    std::size_t& count;
  };
  const row_source& rows_;
};

group_page page_of(const durable_shard& shard, const row_source& rows,
                   const filter_name& first = {}) {
  const shard_reader disk{rows, 3, test_times};
  return group_scan{shard.state,
                    groups_query{.first = first, .with_ages = true},
                    shard.made_with.times, shard.now}
    .finish(&disk);
}

group_summary lag_of(const durable_shard& shard) {
  return page_of(shard, shard.disk).rows.at(0);
}

/// One message each second, the last one a second ago.
void publish_some(durable_shard& shard, int count) {
  for (int i = 0; i < count; ++i, shard.now += 1s)
    shard.publish(troupe::protocol::message::make(
      {.topic = "t", .qos = qos::at_least_once, .received_at = shard.now}));
}

} // namespace

BOOST_AUTO_TEST_CASE(a_backlog_is_counted_in_memory_on_disk_and_after_a_crash) {
  durable_shard shard{{.shard = 3}};
  shard(hold("a", "t", true, "g"));
  shard(hold("b", "#", true, "")); // The messages get rows of their own.
  publish_some(shard, 10);
  BOOST_TEST(lag_of(shard).backlog == 10U);
  BOOST_TEST(lag_of(shard).oldest_age_ms == 10'000U);
  shard(group_done_command{"g", "t", 1});
  shard.snapshot();
  publish_some(shard, 5);
  for (const auto sequence : {2U, 2U, 7U, 12U})
    shard(group_done_command{"g", "t", sequence});
  const auto again = shard.started_again();
  for (auto* replica : {&shard, again.get()}) {
    BOOST_TEST(lag_of(*replica).backlog == 11U);
    BOOST_TEST(lag_of(*replica).oldest_age_ms == 13'000U);
    for (std::uint64_t sequence = 1; sequence <= 15; ++sequence)
      (*replica)(group_done_command{"g", "t", sequence});
    BOOST_TEST(lag_of(*replica).backlog == 0U);
    BOOST_TEST(lag_of(*replica).oldest_age_ms == 0U);
  }
}

BOOST_AUTO_TEST_CASE(a_long_backlog_costs_one_page) {
  durable_shard shard{{.shard = 3}};
  shard(hold("a", "t", true, "g"));
  publish_some(shard, 5'000);
  shard.snapshot();
  const auto again = shard.started_again();
  const counted_rows rows{again->disk};
  const auto lag = page_of(*again, rows).rows.at(0);
  BOOST_TEST(lag.backlog == 5'000U);
  BOOST_TEST(lag.oldest_age_ms == 5'000'000U);
  BOOST_TEST(rows.reads == 1U);
}

BOOST_AUTO_TEST_CASE(messages_that_a_limit_removes_leave_the_count) {
  for (const bool in_cluster : {false, true}) {
    durable_shard shard{
      {.shard = 3, .in_cluster = in_cluster, .stored_age_max = 60s}};
    shard(hold("a", "t", true, "g"));
    publish_some(shard, 7);
    shard.snapshot();
    shard.now += 60s;
    publish_some(shard, 3);
    shard.snapshot();
    shard.sweep();
    BOOST_TEST(lag_of(shard).backlog == 3U);
    BOOST_TEST(lag_of(shard).oldest_age_ms == 3'000U);
  }
}

BOOST_AUTO_TEST_CASE(the_sweep_counts_what_an_older_version_has_stored) {
  durable_shard shard{{.shard = 3, .max_version = 10}};
  shard(hold("a", "t", true, "g"));
  publish_some(shard, 7);
  shard.snapshot();
  BOOST_TEST(shard.rows.groups.at(1).unfinished == -1);
  const auto again = shard.started_again();
  BOOST_TEST(lag_of(*again).backlog == 1U);
  BOOST_TEST(lag_of(*again).oldest_age_ms == 7'000U);
  again->sweep();
  BOOST_TEST(lag_of(*again).backlog == 7U);
}

BOOST_AUTO_TEST_CASE(a_page_ends_after_a_few_reads) {
  durable_shard shard{{.shard = 3}};
  for (int i = 10; i < 30; ++i)
    shard(hold("a", "t", true, std::to_string(i)));
  publish_some(shard, 1);
  shard.snapshot();
  const auto page = page_of(shard, shard.disk);
  BOOST_TEST(page.rows.size() == 16U);
  const auto rest = page_of(shard, shard.disk, page.next.value());
  BOOST_TEST(rest.rows.size() == 4U);
  BOOST_TEST(!rest.next);
}

BOOST_AUTO_TEST_CASE(a_rate_follows_within_four_seconds) {
  troupe::actors::recent_rate rate;
  auto now = start_time;
  for (int i = 0; i < 500; ++i, now += 10ms)
    rate.add(now);
  BOOST_TEST(rate.per_second(now) == 100.0, boost::test_tools::tolerance(0.02));
  BOOST_TEST(rate.per_second(now + 4s) == 0.0);
}

BOOST_AUTO_TEST_SUITE_END()
