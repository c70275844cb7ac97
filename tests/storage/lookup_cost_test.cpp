// A lookup reads a few small blocks, however many rows its file has.

#include "storage/keys.hpp"
#include "storage/row_files.hpp"
#include "storage/state_store.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/storage/support/recorders.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <rocksdb/perf_context.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

BOOST_AUTO_TEST_SUITE(lookup_cost_test)

using namespace troupe::storage;
using namespace troupe::test;

namespace {

constexpr std::uint16_t shard = 2;
constexpr std::uint32_t rows = 200'000;
/// A block each of the filter, the index and the rows.
constexpr std::uint64_t few_blocks = 20 << 10;

struct fixture {
  temporary_directory home;
  faulty_env disk;
  told_applied told;
  fatal_texts fatal;
  const std::string value = std::string(400, 'x');

  /// The cache is smaller than the filter or the index of the rows.
  state_store_options options() {
    return {.directory = home / "state.db",
            .families = {"one"},
            .cache_bytes = 32 << 10,
            .on_fatal = fatal.handler(),
            .env = disk.get()};
  }

  /// The mean of the bytes that a lookup reads, over rows in all of the file.
  std::uint64_t bytes_per_lookup(const state_store& state) const {
    constexpr std::uint32_t lookups = 100;
    const auto& read = rocksdb::get_perf_context()->block_read_byte;
    const auto before = read;
    for (std::uint32_t n = 0; n < rows; n += rows / lookups)
      BOOST_TEST((state.get(0, key_of(shard, n)) == value));
    BOOST_TEST(read > before);
    return (read - before) / lookups;
  }
};

} // namespace

BOOST_FIXTURE_TEST_CASE(in_a_file_of_the_database, fixture) {
  {
    state_store state{options()};
    std::vector<row> all;
    all.reserve(rows);
    for (std::uint32_t n = 0; n < rows; ++n)
      all.push_back({0, key_of(shard, n), value});
    state.write(shard, 1, std::move(all));
    state.start(told.listener());
  }
  const state_store state{options()};
  BOOST_TEST(bytes_per_lookup(state) < few_blocks);
}

BOOST_FIXTURE_TEST_CASE(in_a_file_of_a_snapshot, fixture) {
  state_store state{options()};
  state.start(told.listener());
  row_files files{home / "new", key_of(shard), 1, disk.get()};
  for (std::uint32_t n = 0; n < rows; ++n)
    files.add(0, key_of(shard, n), value);
  state.write(shard, 1, files.finish());
  BOOST_REQUIRE(told.wait_for(shard, 1));
  BOOST_TEST(bytes_per_lookup(state) < few_blocks);
}

BOOST_AUTO_TEST_SUITE_END()
