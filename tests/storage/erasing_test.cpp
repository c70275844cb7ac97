// Deleting everything of one shard from the two databases.

#include "storage/keys.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/storage/support/recorders.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <future>
#include <random>
#include <thread>

BOOST_AUTO_TEST_SUITE(erasing_test)

using namespace troupe::storage;
using namespace troupe::test;

namespace {

constexpr std::uint16_t gone = 1;
constexpr std::uint16_t kept = 2;

std::uintmax_t bytes_in(const std::filesystem::path& directory) {
  std::uintmax_t sum = 0;
  std::error_code deleted;
  for (const auto& file : std::filesystem::directory_iterator{directory})
    if (const auto size = file.file_size(deleted); !deleted)
      sum += size;
  return sum;
}

} // namespace

BOOST_AUTO_TEST_CASE(an_erased_log_leaves_only_its_mark_and_can_begin_again) {
  const temporary_directory home;
  const log_store_options options{.directory = home / "log.db"};
  {
    told_groups told;
    log_store log{options};
    for (const auto shard : {gone, kept}) {
      log.restart(shard, 4, "start");
      log.append(shard, 5, "entry");
      log.set_hard(shard, "vote");
    }
    log.begin_erasing(gone);
    log.start(told.listener());
    BOOST_REQUIRE(told.wait_for(5));
    BOOST_TEST(told.last().at(gone) == appended::erased);
  }
  told_groups told;
  log_store log{options};
  BOOST_TEST((log.is_erasing(gone) && !log.is_erasing(kept)));
  BOOST_TEST(
    (log.last_index(gone) == 0 && !log.hard(gone) && !log.beginning(gone)));
  BOOST_TEST(
    (log.last_index(kept) == 5 && log.hard(kept) && log.beginning(kept)));
  log.finish_erasing(gone);
  BOOST_TEST(!log.is_erasing(gone));
  log.start(told.listener());
  log.append(gone, 90, "entry");
  BOOST_TEST(told.wait_for(1));
}

BOOST_AUTO_TEST_CASE(erased_rows_give_their_disk_space_back) {
  for (const std::size_t value_bytes :
       {1'000, 16'000}) { // inline, and in blobs
    const temporary_directory home;
    constexpr std::size_t total = std::size_t{8} << 20;
    faulty_env disk; // A compaction in the background would end too late.
    disk.on_sync([](std::string_view file) {
      if (file.ends_with(".sst"))
        std::this_thread::sleep_for(std::chrono::milliseconds{100});
      else if (file.ends_with(".dbtmp")) // It starts while options are saved.
        std::this_thread::sleep_for(std::chrono::milliseconds{20});
    });
    state_store state{{.directory = home / "state.db",
                       .families = {"rows"},
                       .env = disk.get()}};
    state.start([](std::uint16_t, std::uint64_t) {});
    std::mt19937 random{1};
    // A value of the same size shares its file with the erased ones.
    const std::string stays(value_bytes, 's');
    std::vector<row> rows{{0, key_of(kept), stays}};
    for (std::uint32_t i = 0; i < total / value_bytes; ++i) {
      std::string value(value_bytes, ' ');
      for (auto& byte : value)
        byte = static_cast<char>(random());
      rows.push_back({0, key_of(gone, i), std::move(value)});
    }
    state.write(gone, 1, std::move(rows));
    const auto erase = [&](std::uint16_t shard) {
      std::promise<void> done;
      const auto erased = done.get_future();
      state.erase(shard, [&] { done.set_value(); });
      erased.wait();
    };
    erase(0); // it has no rows, but this moves the others to sorted files
    BOOST_TEST(bytes_in(home / "state.db") > total / 2);
    erase(gone);
    std::atomic<bool> cancelled{false};
    state.compact(gone, cancelled);
    BOOST_TEST(!state.get(0, key_of(gone, std::uint32_t{7})));
    BOOST_TEST(state.get(0, key_of(kept)).value_or("") == stays);
    state.stop();
    BOOST_TEST(bytes_in(home / "state.db") < total / 8);
  }
}

BOOST_AUTO_TEST_SUITE_END()
