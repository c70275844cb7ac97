// Finding damage in a log or a state, and reading what is left of a log.

#include "base/whole_file.hpp"
#include "storage/database.hpp"
#include "storage/keys.hpp"
#include "storage/log_salvage.hpp"
#include "storage/readable_rows.hpp"
#include "storage/state_store.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>
#include <rocksdb/status.h>

#include <atomic>
#include <fstream>
#include <random>
#include <set>
#include <thread>

BOOST_AUTO_TEST_SUITE(damage_test)

using namespace troupe::storage;
using namespace troupe::test;

namespace {

constexpr std::uint64_t written_entries = 40;

std::string entry_text(std::uint64_t index) {
  return std::to_string(index) + std::string(300, 'x');
}

void overwrite(const std::filesystem::path& path, std::uintmax_t at,
               const std::string& bytes) {
  std::fstream{path, std::ios::in | std::ios::out | std::ios::binary}
    .seekp(static_cast<std::streamoff>(at))
    .write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
}

void invert_byte(const std::filesystem::path& path, std::uintmax_t at) {
  const auto bytes = troupe::base::read_whole_file(path, 1 << 24);
  overwrite(path, at, {static_cast<char>(~bytes.at(at))});
}

std::set<std::filesystem::path> files_in(const std::filesystem::path& directory,
                                         const char* extension) {
  std::set<std::filesystem::path> found;
  for (const auto& x : std::filesystem::directory_iterator{directory})
    if (x.path().extension() == extension && x.file_size() != 0)
      found.insert(x.path());
  return found;
}

bool reports_damage(const storage_error& e) {
  return dynamic_cast<const damage_error*>(&e) != nullptr;
}
bool at_full_speed(std::uint64_t /*bytes*/) { return true; }

struct damaged_log {
  temporary_directory home;
  faulty_env disk;
  log_store_options options{.directory = home / "log.db",
                            .env = disk.get(),
                            .how = {.stepped = true},
                            .uses_segments = true,
                            .segment_bytes = 4'096,
                            .boot = 1};

  damaged_log() { disk.skip_options_files(); }

  /// Shard 1 is quiet after the first group. The process is killed in the end.
  void fill() {
    std::mt19937 random{1};
    {
      log_store log{options};
      log.start([](auto) {});
      log.set_hard(1, "quiet");
      log.append(1, 7, entry_text(7));
      for (std::uint64_t index = 1; index <= written_entries; ++index) {
        log.append(0, index, entry_text(index));
        log.set_hard(0, std::to_string(index));
        log.step();
      }
      disk.keep_unsynced();
      disk.cut_power();
    }
    disk.restore_power(random);
  }
  /// The last segment that has records.
  std::filesystem::path last_segment() const {
    auto heads = *files_in(options.directory, ".heads").rbegin();
    return heads.replace_extension(".segment");
  }
  void zero_last_block() const {
    const auto bytes = troupe::base::read_whole_file(last_segment(), 1 << 24);
    const auto end = bytes.find_last_not_of('\0') + 1;
    const auto block = std::min<std::size_t>(end - 100, 1'024);
    overwrite(last_segment(), end - block, std::string(block, '\0'));
  }
  std::optional<salvaged_logs> salvage(std::size_t bytes = 1 << 20) const {
    return salvage_logs(
      options, {[](std::uint16_t) { return std::uint64_t{35}; }, bytes});
  }
  /// Checks how far the logs go. @returns the whole entries of shard 0.
  static std::size_t check(const std::optional<salvaged_logs>& logs) {
    BOOST_REQUIRE(logs);
    const auto& busy = logs->at(0);
    BOOST_REQUIRE(busy.entries.rbegin()->first == written_entries);
    BOOST_REQUIRE(busy.slots.at(log_slot::hard).bytes == "40");
    BOOST_REQUIRE(logs->at(1).entries.rbegin()->first == 7U);
    BOOST_REQUIRE(logs->at(1).slots.at(log_slot::hard).bytes == "quiet");
    std::size_t whole = 0;
    for (const auto& [index, entry] : busy.entries) {
      BOOST_REQUIRE(entry.bytes
                    == entry_text(index).substr(0, entry.is_whole ? 999 : 32));
      whole += entry.is_whole ? 1 : 0;
    }
    return whole;
  }
};

/// A state whose rows are in one sorted file, and the large ones in another.
struct damaged_state {
  static constexpr std::size_t small_rows = 300;
  temporary_directory home;
  faulty_env disk;
  state_store_options options{
    .directory = home / "state.db", .families = {"rows"}, .env = disk.get()};
  std::mt19937 random{1};

  damaged_state() { disk.skip_options_files(); }

  static std::string key(std::size_t number) {
    return key_of(std::uint16_t{0}) + "row/" + std::to_string(1'000 + number);
  }
  std::vector<row> rows(std::size_t count, std::size_t bytes) {
    std::vector<row> made;
    for (std::size_t i = 0; i < count; ++i) {
      std::string value(bytes, '\0'); // that cannot be compressed
      for (auto& byte : value)
        byte = static_cast<char>(random());
      made.push_back({0, key(i), std::move(value)});
    }
    return made;
  }
  void fill(std::size_t count, std::size_t bytes) {
    {
      state_store state{options};
      state.start([](std::uint16_t, std::uint64_t) {});
      state.write(0, 1, rows(count, bytes));
    }
    const state_store moves_rows_into_files{options};
  }
  void damage_at(const char* type, std::uintmax_t at) const {
    invert_byte(*files_in(options.directory, type).rbegin(), at);
  }
  std::vector<unreadable_keys> scan(std::set<std::string>& found) const {
    return scan_readable(state_store{options}, 0, key_of(std::uint16_t{0}),
                         [&](std::string_view name, std::string_view) {
                           return found.emplace(name).second;
                         });
  }
};

} // namespace

BOOST_FIXTURE_TEST_SUITE(damage, damaged_log)

BOOST_AUTO_TEST_CASE(a_synced_last_block_of_zeros_is_no_torn_write) {
  fill();
  zero_last_block();
  BOOST_CHECK_EXCEPTION(log_store{options}, storage_error, reports_damage);
  BOOST_TEST(check(salvage()) < written_entries);
}

BOOST_AUTO_TEST_CASE(the_end_of_a_zeroed_log_is_unknown_after_a_reboot) {
  fill();
  zero_last_block();
  options.boot = 2;
  BOOST_CHECK_EXCEPTION(log_store{options}, storage_error, reports_damage);
  BOOST_TEST(!salvage());
}

BOOST_AUTO_TEST_CASE(a_damaged_byte_costs_one_entry_at_most) {
  fill();
  for (const auto* type : {".segment", ".heads"})
    for (const auto& file : files_in(options.directory, type))
      for (std::uintmax_t at = 90; at < file_size(file); at += 701) {
        invert_byte(file, at);
        BOOST_REQUIRE(check(salvage()) >= written_entries - 1);
        invert_byte(file, at);
      }
}

BOOST_AUTO_TEST_CASE(the_ends_of_the_logs_outlast_the_database_and_old_files) {
  fill();
  options.boot = 2;
  invert_byte(options.directory / "CURRENT", 3);
  BOOST_TEST(check(salvage()) == written_entries);
  for (const auto* type : {".segment", ".heads"})
    remove(*files_in(options.directory, type).begin());
  BOOST_TEST(check(salvage()) < written_entries);
  remove_all(options.directory);
  create_directory(options.directory);
  BOOST_TEST(!salvage());
}

BOOST_AUTO_TEST_CASE(only_the_latest_of_the_applied_entries_stay_in_memory) {
  fill();
  BOOST_TEST(check(salvage(1'000)) == 6U + 3U);
}

BOOST_AUTO_TEST_CASE(a_write_syncs_one_file) {
  options.segment_bytes = 4 << 20;
  options.how.now = [] { return std::chrono::steady_clock::time_point{}; };
  log_store log{options};
  log.start([](auto) {});
  log.append(0, 1, "makes the files");
  log.step();
  int syncs = 0;
  disk.on_sync([&](std::string_view file) {
    syncs += file.ends_with(".segment") || file.ends_with(".heads") ? 1 : 0;
  });
  for (std::uint64_t index = 2; index < 102; ++index) {
    log.append(0, index, entry_text(index));
    log.step();
  }
  disk.on_sync({});
  BOOST_TEST(syncs == 100);
}

BOOST_AUTO_TEST_CASE(a_scrub_finds_damage_in_entries_that_were_trimmed) {
  fill();
  log_store log{options};
  log.start([](auto) {});
  log.trim(0, 2);
  log.scrub(at_full_speed);
  invert_byte(*files_in(options.directory, ".segment").begin(), 700);
  BOOST_CHECK_EXCEPTION(log.scrub(at_full_speed), storage_error,
                        reports_damage);
}

BOOST_AUTO_TEST_CASE(a_scrub_finds_damage_in_each_kind_of_file_of_the_state) {
  state_store_options how;
  how.directory = home / "state.db";
  how.families = {"rows"};
  how.env = disk.get();
  const auto write = [](state_store& to) {
    to.start([](std::uint16_t, std::uint64_t) {});
    to.write(0, 1,
             {{0, "small", std::string(500, 'x')},
              {0, "large", std::string(50'000, 'y')}});
    to.stop();
  };
  write(*std::make_unique<state_store>(how));
  state_store state{how}; // Opening moves the rows into files.
  write(state);
  for (const auto* type : {".sst", ".blob", ".log"}) {
    const auto files = files_in(how.directory, type);
    BOOST_REQUIRE(!files.empty());
    for (const auto& file : files) {
      state.scrub(at_full_speed);
      invert_byte(file, 200);
      BOOST_CHECK_EXCEPTION(state.scrub(at_full_speed), storage_error,
                            reports_damage);
      invert_byte(file, 200);
    }
  }
  int reads = 0;
  state.scrub([&](std::uint64_t) { return ++reads == 0; });
  BOOST_TEST(reads == 1);
}

BOOST_AUTO_TEST_CASE(an_empty_segment_is_damage) {
  fill();
  resize_file(last_segment(), 0);
  BOOST_CHECK_EXCEPTION(log_store{options}, storage_error, reports_damage);
  BOOST_TEST(check(salvage()) < written_entries);
}

BOOST_FIXTURE_TEST_CASE(a_scan_names_and_skips_damaged_large_values,
                        damaged_state) {
  fill(9, 10'000);
  damage_at(".blob", 5'000);
  damage_at(".blob", 45'000);
  std::set<std::string> found;
  const auto gaps = scan(found);
  BOOST_TEST(found.size() == 7U);
  BOOST_REQUIRE(gaps.size() == 2U);
  BOOST_TEST(gaps[0].up_to == key(0));
  BOOST_TEST(gaps[1].after == key(3));
  BOOST_TEST(gaps[1].up_to == key(4));
}

BOOST_FIXTURE_TEST_CASE(a_scan_skips_only_the_rows_of_a_damaged_block,
                        damaged_state) {
  fill(small_rows, 1'000);
  damage_at(".sst", 100'000);
  std::set<std::string> found;
  const auto gaps = scan(found);
  BOOST_REQUIRE(gaps.size() == 1U);
  BOOST_TEST(found.size() >= small_rows - 10);
  for (std::size_t i = 0; i < small_rows; ++i)
    BOOST_TEST(found.contains(key(i))
               == (key(i) <= gaps[0].after || key(i) > gaps[0].up_to));
}

BOOST_FIXTURE_TEST_CASE(writes_go_on_when_a_compaction_finds_damage,
                        damaged_state) {
  fill(small_rows, 1'000);
  damage_at(".sst", 100'000);
  options.memtable_bytes = 256 << 10;
  std::atomic<bool> has_failed{false};
  options.on_fatal = [&](std::string_view) { has_failed = true; };
  std::atomic<std::uint64_t> stored{0};
  state_store state{options};
  state.start([&](std::uint16_t, std::uint64_t index) { stored = index; });
  // RocksDB would stop the writes at 36 files that wait for a compaction.
  for (std::uint64_t index = 2, more = 50; more != 0 && !has_failed; ++index) {
    state.write(0, index, rows(small_rows, 1'000));
    state.sync_soon();
    while (stored < index && !has_failed)
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
    more -= state.damage().empty() ? 0 : 1;
  }
  BOOST_TEST(!has_failed);
}

BOOST_AUTO_TEST_CASE(a_missing_key_or_right_is_no_damage) {
  using rocksdb::Status;
  BOOST_TEST(is_damage(Status::Corruption("block checksum mismatch")));
  BOOST_TEST(is_damage(Status::PathNotFound("7.sst")));
  BOOST_TEST(
    is_damage(Status::IOError("While pread offset 0: Input/output error")));
  for (const auto& error :
       {Status::IOError("While fdatasync: 1.segment: Input/output error"),
        Status::Corruption("7.sst needs the encryption key 12ab"),
        Status::Corruption("Can't access 7.sst: IO error: Permission denied"),
        Status::IOError("/it is damaged/7.sst: Too many open files"),
        Status::IOError("/Corruption: it is damaged/LOCK is held")})
    BOOST_TEST(!is_damage(error), error.ToString());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
