// The number of shards and the topic keys that a node starts with.

#include "cluster/links/setting_list.hpp"
#include "server/settings/shard_layout.hpp"
#include "storage/data_format.hpp"
#include "storage/error.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(shard_layout_test)

using namespace troupe;
using server::shard_layout;

namespace {

using patterns = std::vector<std::string>;

bool refuse_each_other(const std::string& first, const std::string& second) {
  return !cluster::links::describe_differences({"a", first}, {"b", second})
            .empty();
}

} // namespace

BOOST_AUTO_TEST_CASE(new_data_has_one_shard_unless_the_settings_name_a_number) {
  config::settings settings;
  settings.storage.enable = false;
  BOOST_TEST(server::starting_layout(settings).count == 1U);
  settings.shards.count = 2;
  BOOST_TEST(server::starting_layout(settings).count == 2U);
}

BOOST_AUTO_TEST_CASE(existing_data_fills_in_what_the_settings_leave_open) {
  const test::temporary_directory directory;
  storage::require_topic_keys(directory.path(), 16, {"cmd/+"});
  config::settings settings;
  settings.node.data_dir = directory.path().string();
  BOOST_TEST(server::starting_layout(settings).count == 16U);
  BOOST_TEST(server::starting_layout(settings).topic_keys == patterns{"cmd/+"});
  // Opening the directory refuses these.
  settings.shards.count = 1;
  settings.shards.topic_keys.texts = {"other/+"};
  BOOST_TEST(server::starting_layout(settings).count == 1U);
  BOOST_TEST(server::starting_layout(settings).topic_keys.at(0) == "other/+");
}

BOOST_AUTO_TEST_CASE(a_split_overrides_the_settings_that_the_data_began_with) {
  const test::temporary_directory directory;
  storage::require_format(directory.path(), 1);
  shard_layout{8, {"cmd/+"}, true}.store(directory.path());
  config::settings settings;
  settings.node.data_dir = directory.path().string();
  const auto warning = [&] {
    const auto layout = server::starting_layout(settings);
    BOOST_TEST(layout.count == 8U);
    BOOST_TEST(layout.topic_keys == patterns{"cmd/+"});
    return server::outdated_shard_settings(settings.shards, layout);
  };
  BOOST_TEST(warning() == "");
  settings.shards.count = 8;
  settings.shards.topic_keys.texts = {"cmd/+"};
  BOOST_TEST(warning() == "");
  settings.shards.count = 1;
  settings.shards.topic_keys.texts = {"old/+"};
  BOOST_TEST(warning().find("overrides shards.count and shards.topic_keys")
             != std::string::npos);
  settings.shards.count = 4;
  BOOST_CHECK_THROW(server::starting_layout(settings), storage::storage_error);
}

BOOST_AUTO_TEST_CASE(a_handshake_carries_the_layout) {
  for (const bool was_split : {false, true}) {
    const shard_layout sent{4, {"a/+", "b,c/*/+"}, was_split};
    const auto read = shard_layout::from_handshake(
      "durability.ack = \"later\"\n" + sent.handshake_lines(true));
    BOOST_TEST(read.count == 4U);
    BOOST_TEST(read.topic_keys == sent.topic_keys);
    BOOST_TEST(read.was_split == was_split);
  }
  BOOST_TEST(shard_layout::from_handshake("").count == 0U);
  BOOST_CHECK_THROW(shard_layout::from_handshake("shards.count = 70000\n"),
                    std::runtime_error);
}

BOOST_AUTO_TEST_CASE(nodes_refuse_each_other_only_for_values_that_contradict) {
  const std::string released = "shards.count = 16\nshards.topic_keys = []\n";
  const auto one = shard_layout{1}.handshake_lines(true);
  const auto split = shard_layout{8, {"a/+"}, true}.handshake_lines(true);
  BOOST_TEST(shard_layout{16}.handshake_lines(true) == released);
  BOOST_TEST(shard_layout{}.handshake_lines(false) == "");
  BOOST_TEST(refuse_each_other(released, one));
  BOOST_TEST(refuse_each_other(
    released, shard_layout{0, {"a/+"}}.handshake_lines(false)));
  BOOST_TEST(!refuse_each_other(one, split));
}

BOOST_AUTO_TEST_SUITE_END()
