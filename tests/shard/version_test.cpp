// The cluster version of a shard, in its log, its rows and the metadata.

#include "base/replayed_features.hpp"
#include "shard/log_codec.hpp"
#include "shard/version_record.hpp"
#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(version_test)

using namespace troupe::shard;
using namespace troupe::test;
using troupe::base::first_cluster_version;
using troupe::base::newest_cluster_version;

namespace {

const shard_options only_shard{
  .shard = 0, .shards = 1, .max_version = first_cluster_version};

template <class F>
bool is_refused_with(std::string_view words, F read) {
  try {
    read();
  } catch (const record_error& refusal) {
    return std::string_view{refusal.what()}.find(words)
           != std::string_view::npos;
  }
  return false;
}

void load_rows_of_version(troupe::base::cluster_version version) {
  applied_row row;
  row.now = start_time;
  row.version = version;
  memory_rows disk;
  disk.put(row_family::applied, applied_key(0), encode_row(row, test_times));
  test_shard replica{only_shard};
  load_shard(disk, 0, test_times, replica.state);
}

} // namespace

BOOST_AUTO_TEST_CASE(the_version_only_rises_and_survives_a_restart) {
  durable_shard replica{only_shard};
  BOOST_TEST(replica.state.cluster_version() == first_cluster_version);
  replica(version_command{newest_cluster_version});
  replica(version_command{first_cluster_version});
  BOOST_TEST(replica.started_again()->state.cluster_version()
             == newest_cluster_version); // from the log
  replica.snapshot();
  BOOST_TEST(replica.started_again()->state.cluster_version()
             == newest_cluster_version); // from the rows
}

BOOST_AUTO_TEST_CASE(a_command_has_no_effect_before_its_version) {
  using troupe::base::features::replica_checksums;
  test_shard replica{only_shard};
  replica(checksum_command{7});
  BOOST_TEST(!replica.state.has(replica_checksums));
  BOOST_TEST(!replica.state.take_checksum_request().has_value());
  replica(version_command{replica_checksums.since});
  replica(checksum_command{8});
  BOOST_TEST(replica.state.take_checksum_request().value_or(0) == 8U);
  BOOST_TEST(!replica.state.take_checksum_request().has_value());
}

BOOST_AUTO_TEST_CASE(an_entry_with_a_newer_version_is_refused) {
  log_entry entry;
  entry.at = start_time;
  entry.commands.emplace_back(version_command{
    static_cast<troupe::base::cluster_version>(newest_cluster_version + 1)});
  const auto bytes = encode_entry(entry, test_times);
  BOOST_TEST(is_refused_with("or a newer one", [&] {
    decode_entry(
      {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()},
      test_times);
  }));
}

BOOST_AUTO_TEST_CASE(rows_of_an_unsupported_version_are_refused) {
  load_rows_of_version(first_cluster_version);
  load_rows_of_version(newest_cluster_version);
  BOOST_TEST(is_refused_with("or a newer one", [] {
    load_rows_of_version(newest_cluster_version + 1);
  }));
  BOOST_TEST(is_refused_with("previous release", [] {
    load_rows_of_version(first_cluster_version - 1);
  }));
}

BOOST_AUTO_TEST_CASE(the_record_is_read_as_it_was_written) {
  const version_record written{6, 9};
  BOOST_TEST(written.text() == "6 9");
  BOOST_TEST(version_record::parse("6 9 and more").text() == "6 9");
  BOOST_TEST(written.is_finalizing());
  BOOST_TEST(!version_record::parse("9 9").is_finalizing());
}

BOOST_AUTO_TEST_CASE(a_damaged_record_permits_no_feature) {
  for (const auto* damaged : {"", "9", "9 x", "9 6", "0 9", "70000 70000"})
    BOOST_TEST(version_record::parse(damaged).text() == version_record{}.text(),
               damaged);
}

BOOST_AUTO_TEST_SUITE_END()
