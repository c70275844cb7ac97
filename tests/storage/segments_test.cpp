// A log store with segment files: power failures, damage and disk space.

#include "base/whole_file.hpp"
#include "storage/log_store.hpp"
#include "tests/storage/support/faulty_env.hpp"
#include "tests/support/seed.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <cstdlib>
#include <fstream>
#include <map>
#include <set>
#include <thread>

BOOST_AUTO_TEST_SUITE(segments_test)

using namespace troupe::storage;
using namespace troupe::test;

namespace {

struct shard_content {
  std::map<std::uint64_t, std::string> entries;
  std::optional<std::string> hard;
  std::optional<std::string> beginning;
  bool is_erasing = false;
  friend bool operator==(const shard_content&, const shard_content&) = default;
};
using content = std::array<shard_content, 3>;

content content_of(const log_store& log) {
  content found;
  for (std::uint16_t shard = 0; auto& its : found) {
    its = {{}, log.hard(shard), log.beginning(shard), log.is_erasing(shard)};
    log.read(shard++, 0, [&](std::uint64_t index, auto bytes) {
      return its.entries.try_emplace(index, bytes.begin(), bytes.end()).second;
    });
  }
  return found;
}

/// Makes the same random change to a log and to its model.
void change(log_store& log, std::uint16_t shard, shard_content& model,
            std::mt19937& random) {
  auto& all = model.entries;
  const auto text = std::to_string(random()) + std::string(random() % 900, 'x');
  const std::uint64_t next =
    all.empty() ? 1 + random() % 50 : all.rbegin()->first + 1;
  const auto choice = all.empty() ? 99 : random() % 100;
  const auto some = all.empty() ? 0 : next - 1 - random() % all.size();
  if (choice < 3) {
    log.truncate(shard, some);
    all.erase(all.find(some), all.end());
  } else if (choice < (shard == 0 ? 4U : 20U)) {
    log.trim(shard, some, text);
    all.erase(all.begin(), all.upper_bound(some));
    model.beginning = text;
  } else if (choice == 20) {
    log.restart(shard, some, text);
    model = {{}, model.hard, text};
  } else if (choice == 21) {
    log.begin_erasing(shard);
    model = {{}, {}, {}, true};
  } else if (choice < 30) {
    log.set_hard(shard, text);
    model.hard = text;
  } else {
    log.append(shard, next, text);
    all[next] = text;
  }
}

struct fixture {
  temporary_directory home;
  faulty_env disk;
  std::chrono::steady_clock::time_point now{};
  // Trims are always due, because each look at the clock takes two seconds.
  log_store_options options{
    .directory = home / "log.db",
    .env = disk.get(),
    .how = {.stepped = true,
            .now = [this] { return now += std::chrono::seconds{2}; }},
    .uses_segments = true,
    .segment_bytes = 4'096};

  fixture() { disk.skip_options_files(); }

  content fill(std::uint64_t entries) const {
    log_store log{options};
    log.start([](auto) {});
    for (std::uint64_t index = 1; index <= entries; ++index) {
      log.append(0, index, "secret" + std::string(494, 'x'));
      log.step();
    }
    return content_of(log);
  }
  std::set<std::filesystem::path> files() const {
    std::set<std::filesystem::path> found;
    for (const auto& x : std::filesystem::directory_iterator{options.directory})
      if (x.path().extension() == ".segment")
        found.insert(x.path());
    return found;
  }
  /// @returns nothing if the store is refused as damaged.
  std::optional<content> reopen() const {
    try {
      return content_of(log_store{options});
    } catch (const storage_error& e) {
      BOOST_TEST(std::string{e.what()}.find(".segment") != std::string::npos);
      return std::nullopt;
    }
  }
};

void flip(const std::filesystem::path& path, std::uintmax_t at) {
  std::fstream file{path, std::ios::in | std::ios::out | std::ios::binary};
  const auto byte = file.seekg(static_cast<std::streamoff>(at)).get();
  file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(~byte));
}

} // namespace

BOOST_FIXTURE_TEST_SUITE(segments, fixture)

BOOST_AUTO_TEST_CASE(a_power_failure_keeps_each_group_whole_or_not_at_all) {
  const auto seed = test_seed();
  BOOST_TEST_CONTEXT("TROUPE_TEST_SEED=" << seed) {
    std::mt19937 random{seed};
    content before;
    content after;
    for (int round = 0; round < 120; ++round) {
      options.uses_segments = round >= 3; // The log begins in rows.
      {
        log_store log{options};
        auto model = content_of(log);
        BOOST_REQUIRE(model == before || model == after);
        log.start([](auto) {});
        std::atomic<int> syncs_left{static_cast<int>(random() % 150)};
        disk.on_sync([&, here = std::this_thread::get_id()](auto) {
          if (std::this_thread::get_id() == here && --syncs_left < 0)
            disk.cut_power();
        });
        while (syncs_left >= 0) {
          before = model;
          const auto shard = static_cast<std::uint16_t>(random() % 3);
          const auto other = static_cast<std::uint16_t>((shard + 1) % 3);
          if (std::exchange(model[shard].is_erasing, false)) {
            log.finish_erasing(shard);
          } else {
            change(log, shard, model[shard], random);
            if (!model[other].is_erasing)
              change(log, other, model[other], random);
            log.set_hard(7, "makes the database sync");
            log.step();
          }
          after = model;
          BOOST_REQUIRE(syncs_left % 8 != 0 || content_of(log) == model);
        }
        disk.on_sync({});
      }
      disk.restore_power(random);
    }
    BOOST_TEST(files().begin()->stem().string() > "0000000100");
  }
}

BOOST_AUTO_TEST_CASE(a_damaged_byte_is_refused_or_changes_nothing) {
  const auto written = fill(20);
  int refused = 0;
  for (const auto& file : files())
    for (std::uintmax_t at = 0; at < file_size(file); at += 137) {
      flip(file, at);
      const auto found = reopen();
      BOOST_REQUIRE(!found || *found == written);
      refused += found ? 0 : 1;
      flip(file, at);
    }
  BOOST_TEST(refused >= 20 * 500 / 137);
  BOOST_TEST((reopen() == written));
}

BOOST_AUTO_TEST_CASE(a_missing_or_shortened_file_is_refused) {
  fill(20);
  BOOST_TEST(files().size() >= 3);
  for (const auto& file : files()) {
    rename(file, home / "away");
    BOOST_TEST(!reopen());
    copy(home / "away", file);
    resize_file(file, 1'000);
    BOOST_TEST(!reopen());
    rename(home / "away", file);
  }
}

BOOST_AUTO_TEST_CASE(damage_after_the_start_is_found_by_a_read) {
  fill(20);
  const log_store log{options};
  flip(*files().begin(), 300);
  BOOST_CHECK_THROW(log.verify(), storage_error);
}

BOOST_AUTO_TEST_CASE(entries_are_plain_only_without_a_key) {
  fill(3);
  const auto bytes = troupe::base::read_whole_file(*files().begin(), 1 << 20);
  BOOST_TEST((bytes.find("secret") == bytes.npos)
             == (std::getenv("TROUPE_TEST_KEY_FILE") != nullptr));
}

BOOST_AUTO_TEST_CASE(a_quiet_shard_keeps_no_segment) {
  const auto written = fill(20);
  log_store log{options};
  log.start([](auto) {});
  for (std::uint64_t index = 1; index <= 1'000; ++index) {
    log.append(1, index, std::string(1'000, 'y'));
    log.trim(1, index - 1);
    log.step();
  }
  BOOST_TEST(log.disk().total() < 100'000U); // Few entries were written twice.
  BOOST_TEST((content_of(log)[0] == written[0]));
  log.checkpoint(home / "copy");
  options.directory = home / "copy";
  BOOST_TEST((reopen() == content_of(log)));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
