// A lookup reads little, however many rows its file has or had.

#include "storage/keys.hpp"
#include "storage/reader.hpp"
#include "storage/row_files.hpp"
#include "storage/state_store.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/storage/support/recorders.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <rocksdb/perf_context.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <future>
#include <string>
#include <sys/resource.h>
#include <thread>
#include <unistd.h>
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

BOOST_FIXTURE_TEST_CASE(deleted_rows_stop_slowing_a_scan, fixture) {
  constexpr std::uint32_t deleted = 20'000;
  auto two = options();
  two.families.emplace_back("other");
  state_store state{two};
  state.start(told.listener());
  const auto first_flushes = state.work().flushes;
  state.write(shard, 1, {{1, key_of(shard), value}});
  std::vector<row> all;
  for (std::uint32_t n = 0; n <= deleted; ++n)
    all.push_back({0, key_of(shard, n), "x"});
  state.write(shard, 1, all);
  all.pop_back();
  for (auto& one : all)
    one.value.reset();
  state.write(shard, 2, all);
  BOOST_REQUIRE(told.wait_for(shard, 2));
  const auto examined_until = [&](std::uint32_t end) {
    const auto before = rows_examined_by_thread();
    state.open_until(0, key_of(shard, end))->seek(key_of(shard));
    return rows_examined_by_thread() - before;
  };
  BOOST_TEST(examined_until(10) < 30U);
  BOOST_TEST(examined_until(deleted + 1) >= deleted);
  for (int i = 0; i < 1'000 && examined_until(deleted + 1) > 10; ++i) {
    state.write(shard, 3, {{0, key_of(shard, deleted + 2), "z"}});
    std::this_thread::sleep_for(std::chrono::milliseconds{30});
  }
  BOOST_TEST(examined_until(deleted + 1) <= 10U);
  for (int i = 0; i < 1'000 && state.work().compactions == 0; ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds{30});
  const auto work = state.work();
  // The other family has no deleted rows.
  BOOST_TEST(work.flushes == first_flushes + 1);
  BOOST_TEST(work.flushed_bytes > deleted);
  BOOST_TEST(work.compactions >= 1U);
  BOOST_TEST(work.stalls == 0U);
}

BOOST_FIXTURE_TEST_CASE(batches_find_what_single_reads_find, fixture) {
  auto grouped = options();
  grouped.grouped_family = "one";
  const auto prefix_of = [](std::uint32_t group) {
    return key_of(shard) + std::to_string(group) + '\0';
  };
  // Each opening leaves a file. The first is that of an earlier release.
  for (std::uint32_t file = 0; file < 3; ++file) {
    state_store state{file == 0 ? options() : grouped};
    std::vector<row> all;
    for (std::uint32_t group = 0; group < 200; group += file + 2)
      all.push_back({0, prefix_of(group) + std::to_string(file), value});
    all.push_back({0, prefix_of(0) + '0', std::nullopt});
    state.write(shard, file + 1, std::move(all));
    state.start(told.listener());
  }
  std::vector<std::string> prefixes;
  prefixes.reserve(200);
  for (std::uint32_t group = 0; group < 200; ++group)
    prefixes.push_back(prefix_of(group));
  std::sort(prefixes.begin(), prefixes.end());
  std::vector<std::string> expected;
  const auto scan_all = [](const state_store& state) {
    std::vector<std::string> keys;
    state.scan(0, key_of(shard), [&](std::string_view key, std::string_view) {
      keys.emplace_back(key);
      return true;
    });
    return keys;
  };
  {
    const state_store state{grouped};
    expected = scan_all(state);
    BOOST_TEST(expected.size() == 99U + 67U + 50U);
    std::vector<std::string> found;
    state.scan_groups(0, prefixes, [&](std::size_t i, auto key, auto) {
      BOOST_TEST(key.starts_with(prefixes[i]));
      found.emplace_back(key);
    });
    BOOST_TEST(found == expected);
    const std::vector keys{expected.back(), prefix_of(0) + '0', expected[0]};
    std::vector<std::size_t> places;
    state.get_many(0, keys, [&](std::size_t i, auto, auto row) {
      BOOST_TEST(row == value);
      places.push_back(i);
    });
    BOOST_TEST(places == (std::vector<std::size_t>{0, 2}));
  }
  BOOST_TEST(scan_all(state_store{options()}) == expected); // a roll-back
}

BOOST_AUTO_TEST_CASE(a_busy_helper_delays_no_read_and_failures_arrive) {
  std::promise<void> release;
  reader helper;
  helper.start();
  helper.post([&release] { release.get_future().wait(); });
  std::atomic<int> ran{0};
  std::vector<std::function<void()>> parts(5, [&ran] { ++ran; });
  const std::array helpers{&helper};
  run_with_help(parts, helpers);
  BOOST_TEST(ran == 5);
  release.set_value();
  parts[2] = [] { throw storage_error{"damaged"}; };
  BOOST_CHECK_THROW(run_with_help(parts, helpers), storage_error);
  BOOST_TEST(ran == 9);
}

BOOST_FIXTURE_TEST_CASE(a_read_of_low_priority_counts_for_its_reader, fixture) {
  const auto nice = [] {
    return ::getpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()));
  };
  const state_store state{options()};
  reader sweeps;
  sweeps.start();
  int during = 0;
  int after = 0;
  sweeps.post([&] {
    sweeps.run_at_low_priority([&] {
      during = nice();
      state.get(0, key_of(shard));
    });
    after = nice();
  });
  sweeps.stop();
  BOOST_TEST(during == std::min(nice() + 10, 19));
  BOOST_TEST(after == nice());
  BOOST_TEST(sweeps.rows_examined() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
