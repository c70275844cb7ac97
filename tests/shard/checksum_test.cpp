// Replicas have equal checksums exactly if they have the same state.

#include "shard/state/checksum_scan.hpp"
#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(checksum_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

const shard_options single_shard{.shard = 0, .shards = 1};

family_checksums checksums_of(const memory_rows& disk,
                              std::size_t step_bytes = 1'000'000) {
  checksum_scan scan{disk, 0};
  while (!scan.step(step_bytes)) {
  }
  return scan.result();
}

hold_command holding(std::string client_id, std::string filter,
                     bool holds = true, std::string share_name = {}) {
  hold_command made;
  made.client_id = std::move(client_id);
  made.subscription.share_name = std::move(share_name);
  made.subscription.filter = std::move(filter);
  made.subscription.options.maximum_qos = qos::at_least_once;
  made.holds = holds;
  return made;
}

publish_command publishing(std::string_view topic, std::string_view payload) {
  return {make_message(topic, payload), {}, 0, 0, true};
}

/// The rows after these commands, with one flush at the end or after each.
memory_rows rows_after(const std::vector<command>& commands,
                       bool flushes_each) {
  durable_shard replica{single_shard};
  for (const auto& one : commands) {
    replica(one);
    if (flushes_each)
      replica.snapshot();
  }
  replica.snapshot();
  return replica.disk;
}

/// Messages 1 to 4: some are finished, and some are for several filters.
std::vector<command> backlog_with(std::string_view finished,
                                  std::string_view unfinished) {
  return {holding("a", "plant/+"),
          holding("b", "plant/7"),
          holding("c", "plant/8", true, "pumps"),
          publishing("plant/8", finished),
          publishing("plant/7", "second"),
          publishing("plant/8", unfinished),
          publishing("plant/9", "fourth"),
          advance_command{"a", 3},
          group_done_command{"pumps", "plant/8", 1}};
}

/// A row of the family `inbound` whose struct has these data words.
memory_rows inbound_row_with(const std::vector<std::uint64_t>& data) {
  std::vector<std::uint64_t> message{(data.size() + 1) << 32U, data.size()
                                                                 << 32U};
  message.insert(message.end(), data.begin(), data.end());
  memory_rows disk;
  disk.put(row_family::inbound, inbound_key(0, "c", 1),
           {reinterpret_cast<const char*>(message.data()),
            message.size() * sizeof(std::uint64_t)});
  return disk;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_sweep_of_expired_messages_does_not_matter) {
  const auto rows_of = [](bool sweeps) {
    durable_shard replica{{.shard = 0, .shards = 1, .in_cluster = true}};
    replica(holding("a", "plant/+"));
    replica(holding("b", "plant/7"));
    replica(publishing("plant/7", "stays"));
    for (const auto* topic : {"plant/7", "plant/8"})
      replica.publish(
        make_message(topic, "old", {.expiry = 1, .at = replica.now}));
    replica.snapshot();
    replica.now += std::chrono::seconds{60};
    if (sweeps)
      replica.sweep(); // It has to log the time first.
    else
      replica(time_command{});
    replica.snapshot();
    BOOST_TEST(replica.state.stored_count() == (sweeps ? 2U : 5U));
    return replica.disk;
  };
  BOOST_TEST(checksums_of(rows_of(true)).at("backlog")
             == checksums_of(rows_of(false)).at("backlog"));
}

BOOST_AUTO_TEST_CASE(the_times_of_flushes_do_not_matter) {
  const auto commands = backlog_with("first", "third");
  const auto often = rows_after(commands, true);
  const auto once = rows_after(commands, false);
  BOOST_TEST_REQUIRE(
    (often.rows(row_family::backlog) != once.rows(row_family::backlog)));
  BOOST_TEST((checksums_of(often) == checksums_of(once)));
  BOOST_TEST(checksums_of(once).contains("backlog"));
}

BOOST_AUTO_TEST_CASE(the_cursor_of_an_ended_subscription_does_not_matter) {
  const std::vector<command> commands{
    holding("a", "t"), publishing("t", "1"), advance_command{"a", 1},
    holding("a", "t", false), holding("a", "t")};
  const auto often = rows_after(commands, true);
  const auto once = rows_after(commands, false);
  BOOST_TEST_REQUIRE(often.size(row_family::holder)
                     != once.size(row_family::holder));
  BOOST_TEST((checksums_of(often) == checksums_of(once)));
}

BOOST_AUTO_TEST_CASE(the_size_of_the_steps_does_not_matter) {
  const auto disk = rows_after(backlog_with("first", "third"), true);
  BOOST_TEST((checksums_of(disk, 1) == checksums_of(disk)));
}

BOOST_AUTO_TEST_CASE(only_unfinished_messages_count) {
  const auto checksums = [](const char* finished, const char* unfinished) {
    return checksums_of(rows_after(backlog_with(finished, unfinished), true));
  };
  auto usual = checksums("first", "third");
  BOOST_TEST((checksums("FIRST", "third") == usual));
  auto changed = checksums("first", "THIRD");
  BOOST_TEST(changed.at("backlog") != usual.at("backlog"));
  changed.erase("backlog");
  usual.erase("backlog");
  BOOST_TEST((changed == usual));
}

BOOST_AUTO_TEST_CASE(a_missing_row_changes_the_checksum_of_its_family) {
  const auto whole = rows_after(backlog_with("first", "third"), false);
  const auto expected = checksums_of(whole);
  for (const auto family : {row_family::applied, row_family::filter,
                            row_family::holder, row_family::group}) {
    const auto* name = row_family_names[static_cast<std::size_t>(family)];
    for (const auto& row : whole.rows(family)) {
      auto damaged = whole;
      damaged.erase(family, row.first);
      BOOST_TEST(checksums_of(damaged)[name] != expected.at(name), name);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_lost_or_damaged_row_is_an_error) {
  auto disk = rows_after(backlog_with("first", "third"), true);
  disk.erase(row_family::message, message_key(0, 2));
  BOOST_CHECK_THROW(checksums_of(disk), record_error);
  memory_rows cut;
  cut.put(row_family::session, session_key(0, "c"), "short");
  BOOST_CHECK_THROW(checksums_of(cut), record_error);
}

BOOST_AUTO_TEST_CASE(an_unknown_field_counts_unless_it_has_its_default) {
  const auto older_program = checksums_of(inbound_row_with({6}));
  BOOST_TEST((checksums_of(inbound_row_with({6, 0})) == older_program));
  BOOST_TEST((checksums_of(inbound_row_with({6, 1})) != older_program));
}

BOOST_AUTO_TEST_CASE(other_shards_do_not_count) {
  auto disk = inbound_row_with({6});
  const auto before = checksums_of(disk);
  disk.put(row_family::inbound, inbound_key(1, "c", 1), encode_inbound({9}));
  BOOST_TEST((checksums_of(disk) == before));
}

BOOST_AUTO_TEST_SUITE_END()
