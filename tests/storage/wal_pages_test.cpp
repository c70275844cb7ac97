// What is synced of a write-ahead log leaves the page cache.

#include "storage/log_store.hpp"
#include "storage/state_store.hpp"
#include "tests/storage/support/recorders.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <vector>

BOOST_AUTO_TEST_SUITE(wal_pages_test)

using namespace troupe::storage;
using namespace troupe::test;
namespace fs = std::filesystem;

namespace {

constexpr std::size_t mib = std::size_t{1} << 20;
constexpr std::uint64_t writes = 24; ///< of half a MiB

/// Bytes of the file that are in the page cache.
std::size_t cached_of(const fs::path& file) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const auto size = fs::file_size(file);
  const int fd = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  void* const at = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, fd, 0);
  ::close(fd);
  BOOST_TEST_REQUIRE(at != MAP_FAILED);
  std::vector<unsigned char> pages((size + page - 1) / page);
  BOOST_TEST(::mincore(at, size, pages.data()) == 0);
  ::munmap(at, size);
  return page * std::ranges::count_if(pages, [](auto x) { return x & 1; });
}

fs::path largest_wal_in(const fs::path& directory) {
  fs::path found;
  for (const auto& x : fs::directory_iterator{directory})
    if (x.path().extension() == ".log"
        && (found.empty() || x.file_size() > fs::file_size(found)))
      found = x.path();
  return found;
}

void expect_little_cached(const fs::path& directory) {
  const auto file = largest_wal_in(directory);
  BOOST_TEST_REQUIRE(fs::file_size(file) >= writes * mib / 2);
  BOOST_TEST(cached_of(file) < 3 * mib);
}

/// A tmpfs has nothing but the cache.
boost::test_tools::assertion_result has_a_disk(boost::unit_test::test_unit_id) {
  const temporary_directory home;
  struct statfs found {};
  return ::statfs(home.path().c_str(), &found) == 0
         && found.f_type != TMPFS_MAGIC;
}

} // namespace

BOOST_AUTO_TEST_CASE(what_has_left_the_cache_is_read_at_the_next_start) {
  const temporary_directory home;
  const log_store_options options{.directory = home / "log.db"};
  const auto bytes_of = [](std::uint64_t index) {
    return std::string(mib / 2 + index, static_cast<char>('a' + index));
  };
  {
    told_groups told;
    log_store log{options};
    log.start(told.listener());
    for (std::uint64_t index = 1; index <= writes; ++index) {
      log.append(1, index, bytes_of(index));
      told.wait_for(index);
    }
  }
  std::uint64_t equal = 0;
  log_store{options}.read(1, 1, [&](std::uint64_t index, auto bytes) {
    equal += std::string(bytes.begin(), bytes.end()) == bytes_of(index) ? 1 : 0;
    return true;
  });
  BOOST_TEST(equal == writes);
}

BOOST_AUTO_TEST_CASE(synced_entries_leave_the_cache,
                     *boost::unit_test::precondition(has_a_disk)) {
  const temporary_directory home;
  log_store log{{.directory = home / "log.db", .how = {.stepped = true}}};
  log.start([](auto) {});
  for (std::uint64_t index = 1; index <= writes; ++index) {
    log.append(1, index, std::string(mib / 2, 'x'));
    log.step();
  }
  expect_little_cached(home / "log.db");
}

BOOST_AUTO_TEST_CASE(synced_rows_leave_the_cache,
                     *boost::unit_test::precondition(has_a_disk)) {
  const temporary_directory home;
  state_store_options options;
  options.directory = home / "state.db";
  options.families = {"rows"};
  options.how.stepped = true;
  state_store state{options};
  state.start([](auto, auto) {});
  for (std::uint64_t index = 1; index <= writes; ++index) {
    state.write(1, index,
                {{0, std::to_string(index), std::string(mib / 2, 'x')}});
    state.sync_soon();
    state.step();
  }
  expect_little_cached(options.directory);
}

BOOST_AUTO_TEST_SUITE_END()
