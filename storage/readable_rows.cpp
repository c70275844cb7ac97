#include "storage/readable_rows.hpp"

#include "storage/error.hpp"
#include "storage/keys.hpp"

#include <functional>

namespace troupe::storage {

namespace {

/// Longer than any topic with the other parts of its key.
constexpr std::size_t searched_key_max = 70'000;

/// RocksDB does not say where a damaged block ends, so this searches, byte by
/// byte, for the last key from `from` on at which a seek fails.
std::string
last_failing_key(const std::string& from, std::size_t prefix_size,
                 const std::function<bool(const std::string&)>& fails) {
  auto key = from;
  while (key.size() > prefix_size && fails(end_of_prefix(key)))
    key.pop_back();
  while (key.size() < searched_key_max && fails(key + '\0')) {
    unsigned byte = 0;
    for (unsigned bit = 0x80; bit != 0; bit >>= 1U)
      byte |= fails(key + static_cast<char>(byte | bit)) ? bit : 0U;
    key.push_back(static_cast<char>(byte));
  }
  return key;
}

} // namespace

std::vector<unreadable_keys>
scan_readable(const state_store& state, std::uint8_t family,
              std::string_view prefix, const state_store::row_reader& read) {
  std::vector<unreadable_keys> gaps;
  std::string last{prefix};
  std::string from{prefix};
  const auto fails = [&](const std::string& key) {
    try {
      if (key > from)
        state.open(family, prefix)->seek(key);
      return key <= from;
    } catch (const damage_error&) {
      return true;
    }
  };
  while (true) {
    const auto rows = state.open(family, prefix);
    try {
      for (rows->seek(from); rows->valid() && read(rows->key(), rows->value());
           rows->next())
        from.assign(last = rows->key()).push_back('\0');
      return gaps;
    } catch (const damage_error&) {
      if (gaps.empty() || gaps.back().up_to != last)
        gaps.push_back({last, {}});
      // The cursor has the key of a damaged large value.
      last = rows->has_paused() && rows->key() > from
               ? std::string{rows->key()}
               : last_failing_key(from, prefix.size(), fails);
      gaps.back().up_to = last;
      if (last.size() >= searched_key_max) // All the rest fails.
        return gaps;
      from = last + '\0';
    }
  }
}

} // namespace troupe::storage
