// Queries about device rows, of which some are in memory and some on the disk.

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
}

BOOST_AUTO_TEST_SUITE_END()
