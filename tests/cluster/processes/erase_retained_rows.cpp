// Deletes the retained messages from the data directory of a stopped node, so
// that a test has a replica which differs from the others.

#include "shard/state/rows.hpp"
#include "storage/state_store.hpp"

#include <cstdio>
#include <exception>

int main(int argc, char** argv) try {
  using namespace troupe;
  if (argc != 2) {
    std::fputs("usage: erase_retained_rows DATA_DIR\n", stderr);
    return 2;
  }
  storage::state_store_options options;
  options.directory = std::filesystem::path{argv[1]} / "state.db";
  options.families.assign(shard::row_family_names.begin(),
                          shard::row_family_names.end());
  storage::state_store state{std::move(options)};
  constexpr auto family =
    static_cast<std::uint8_t>(shard::row_family::retained);
  std::vector<storage::row> deletions;
  state.scan(family, {}, [&](std::string_view key, std::string_view) {
    deletions.push_back({family, std::string{key}, std::nullopt});
    return true;
  });
  std::printf("%zu\n", deletions.size());
  state.start([](std::uint16_t, std::uint64_t) {});
  state.write(0, 0, std::move(deletions));
  state.stop();
  return 0;
} catch (const std::exception& failure) {
  std::fprintf(stderr, "%s\n", failure.what());
  return 1;
}
