// Queries about device rows, of which some are in memory and some on the disk.

#include "actors/queries/device_scan.hpp"
#include "actors/queries/replica_queries.hpp"
#include "tests/shard/device_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(device_scan_test)

using namespace troupe::actors;
using namespace troupe::test;
namespace devices = troupe::devices;
namespace shard = troupe::shard;

namespace {

template <class Query>
typename Query::answer answer_of(device_shard& in, const Query& query) {
  const auto& replica = *in.replica;
  const auto number = replica.made_with.shard;
  auto progress =
    begin_query({replica.state, number, test_times, replica.now, true}, query);
  if (const auto* lookup = std::get_if<disk_lookup>(&progress))
    return std::get<typename Query::answer>(
      (*lookup)(shard::shard_reader{replica.disk, number, test_times}));
  return std::get<typename Query::answer>(std::get<shard_answer>(progress));
}

/// Counts the cursors that are opened.
struct counted_rows final : shard::row_source {
  explicit counted_rows(const shard::row_source& from) : inner(from) {}

  std::optional<std::string> get(shard::row_family family,
                                 const std::string& key) const override {
    return inner.get(family, key);
  }
  std::unique_ptr<cursor> open(shard::row_family family,
                               const std::string& prefix) const override {
    ++opened;
    return inner.open(family, prefix);
  }
  std::uint64_t estimated_bytes(shard::row_family family,
                                const std::string& from,
                                const std::string& to) const override {
    return inner.estimated_bytes(family, from, to);
  }

  const shard::row_source& inner;
  mutable int opened = 0;
};

std::vector<std::string> prefixes_of_groups(int first, int end) {
  std::vector<std::string> prefixes;
  prefixes.reserve(static_cast<std::size_t>(end - first));
  for (int id = first; id < end; ++id)
    prefixes.push_back(
      devices::row_prefix(devices::row_kind::group_index, std::to_string(id)));
  return prefixes;
}

} // namespace

BOOST_AUTO_TEST_CASE(pages_list_each_row_once_and_in_order) {
  const auto seed = test_seed();
  BOOST_TEST_MESSAGE("TROUPE_TEST_SEED=" << seed);
  std::minstd_rand random{seed};
  device_shard in;
  std::map<std::string, std::string> groups; // by device
  for (int round = 0; round < 300; ++round) {
    const auto name = text('d', random() % 40);
    const auto group = text(random() % 3);
    if (groups.erase(name) != 0) {
      in.apply(devices::delete_devices{{{name}}});
    } else {
      in.apply(devices::put_devices{{{name, 0, 0, settings_in(group)}}});
      groups.emplace(name, group);
    }
    if (random() % 15 == 0)
      in.evict();

    constexpr auto index = devices::row_kind::group_index;
    std::set<std::string> expected;
    for (const auto& one : groups)
      if (one.second != "1")
        expected.insert(devices::row_key(index, one.second, one.first));
    device_scan_query query;
    query.prefixes = {devices::row_prefix(index, "0"),
                      devices::row_prefix(index, "2")};
    query.limit = 1 + random() % 5;
    std::vector<std::string> found;
    do {
      const auto page = answer_of(in, query);
      BOOST_TEST_REQUIRE(page.rows.size() <= query.limit);
      for (const auto& row : page.rows)
        found.push_back(row.first);
      query.after = page.next;
    } while (!query.after.empty());
    BOOST_TEST_REQUIRE(
      std::equal(found.begin(), found.end(), expected.begin(), expected.end()));
  }
}

BOOST_AUTO_TEST_CASE(one_cursor_reads_a_thousand_groups) {
  device_shard in;
  for (const std::string group : {"1999", "2000", "2500", "2999", "3000"})
    in.put("in-" + group, settings_in(group));
  in.evict();
  const counted_rows counted{in.replica->disk};
  const shard::shard_reader disk{counted, 0, test_times};
  const auto page =
    device_row_scan{in.replica->state, {prefixes_of_groups(2'000, 3'000)}}
      .finish(&disk);
  std::string names;
  for (const auto& row : page.rows)
    names += devices::last_part(row.first);
  BOOST_TEST(names == "in-2000in-2500in-2999");
  BOOST_TEST(counted.opened == 1);
}

BOOST_AUTO_TEST_CASE(a_page_gets_only_the_next_prefixes_of_a_long_list) {
  const auto all = prefixes_of_groups(10'000, 30'000);
  BOOST_TEST((next_prefixes(all, {}) == prefixes_of_groups(10'000, 11'001)));
  BOOST_TEST((next_prefixes(all, all[5'000] + "atm-1")
              == prefixes_of_groups(15'000, 16'001)));
  BOOST_TEST((next_prefixes(all, all[19'997] + '\xFF')
              == prefixes_of_groups(29'998, 30'000)));
  BOOST_TEST(next_prefixes(all, all.back() + '\xFF').empty());
}

BOOST_AUTO_TEST_CASE(an_answer_with_large_values_covers_only_the_first_keys) {
  device_shard in;
  device_values_query query;
  query.keys.push_back(devices::file_part_key("file", 9));
  for (std::uint32_t i = 0; i < 2; ++i) {
    in.apply(devices::put_file_part{
      "file", i, std::string(devices::file_part_bytes, 'x')});
    query.keys.push_back(devices::file_part_key("file", i));
  }
  for (int pass = 0; pass < 2; ++pass) {
    const auto values = answer_of(in, query).values;
    BOOST_TEST((values.size() == 2 && !values[0] && values[1]));
    in.evict();
  }
}

BOOST_AUTO_TEST_CASE(old_holds_are_found_in_memory_and_on_the_disk) {
  // The filter has to be in another shard than its device.
  std::string topic;
  for (int i = 0; !shard::answering_shard_of(topic, 16); ++i)
    topic = text("$aws/things/atm-", i, "/jobs/notify");
  auto options = device_shard_options();
  options.shards = 16;
  options.shard = shard::shard_of(topic, 16);
  device_shard in{options};
  const auto hold = [&in](const char* client, const char* share_name,
                          const std::string& filter) {
    shard::hold_command command;
    command.client_id = client;
    command.subscription.share_name = share_name;
    command.subscription.filter = filter;
    in.entry({command});
  };
  hold("stored", "", topic);
  hold("member", "group", topic);
  hold("wildcard", "", "$aws/things/+/jobs/notify");
  in.evict();
  hold("recent", "", topic);
  std::set<std::string> clients;
  for (const auto& held : answer_of(in, answer_holds_query{}).rows)
    clients.insert(held.client_id);
  BOOST_TEST((clients == std::set<std::string>{"member", "recent", "stored"}));

  // Once there are devices, only the holds of dotted names may lack a copy.
  std::string name = "atm";
  while (shard::shard_of(name, 16) != options.shard)
    name += 'x';
  BOOST_TEST((in.put(name, settings_in("1")) == devices::outcome::done));
  std::string dotted;
  for (int i = 0; !shard::mirror_shard_of(dotted, options.shard, 16); ++i)
    dotted = text("$aws/things/atm.", i, "/jobs/notify");
  hold("dotted", "", dotted);
  in.evict();
  clients.clear();
  for (const auto& held : answer_of(in, answer_holds_query{}).rows)
    clients.insert(held.client_id);
  BOOST_TEST((clients == std::set<std::string>{"dotted"}));
}

BOOST_AUTO_TEST_SUITE_END()
