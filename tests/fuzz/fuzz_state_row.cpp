// Rows of the state database: any key and value are refused or are a row, which
// can be written again and then read as what it was.

#include "shard/log/raft_records.hpp"
#include "shard/state/retained_index.hpp"
#include "tests/shard/codec_support.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

namespace {

using namespace troupe;

constexpr std::uint16_t shard = 3;

/// The log reads its start itself, and the segments of streams stay on disk.
bool is_only_checked(shard::row_family family, std::string_view key) {
  return family == shard::row_family::applied
         && (key == shard::start_key(shard)
             || key.starts_with(shard::segment_keys(shard)));
}

/// The row as it is written once it was read.
storage::row copy(shard::row_family family, std::string_view key,
                  std::string_view value) {
  test::row_copier to{shard};
  shard::load_row(family, key, value, shard, test::record_times, to);
  if (family == shard::row_family::retained
      && shard::is_retained_index_key(key.substr(sizeof shard)))
    return {static_cast<std::uint8_t>(family), std::string{key},
            std::string{value}};
  if (is_only_checked(family, key))
    to.rows.stream(std::string{key}, std::string{value});
  return to.rows.take().at(0);
}

} // namespace

/// The first byte chooses the family (modulo their number), the second is the
/// size of the key, then come key and value.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  if (size < 2)
    return 0;
  const auto family =
    static_cast<shard::row_family>(data[0] % shard::row_family_names.size());
  const std::string_view all{reinterpret_cast<const char*>(data), size};
  const auto key = all.substr(2, data[1]);
  const auto value = all.substr(2 + key.size());
  storage::row first;
  try {
    first = copy(family, key, value);
  } catch (const shard::record_error&) {
    return 0;
  }
  try {
    const auto second = copy(family, first.key, *first.value);
    if (second.key != first.key || second.value != first.value) {
      std::fputs("the row is another one when it is read again\n", stderr);
      std::abort();
    }
  } catch (const shard::record_error& e) {
    std::fprintf(stderr, "what was read is refused: %s\n", e.what());
    std::abort();
  }
  return 0;
}
