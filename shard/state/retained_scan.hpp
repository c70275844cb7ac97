#pragma once
// Topics in the order of their levels, and how a filter goes through them.

#include "shard/state/row_reads.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::shard {

/// The key of a topic: levels are separated by U+0000, which no topic contains,
/// so the topics below one level follow each other and a wildcard is read by
/// seeking from sibling to sibling.
std::string retained_key(std::string_view topic);
/// The topic of a key.
std::string retained_topic(std::string_view key);

/// Opens the rows from one key up to another. The cursor may have more rows.
using retained_opener = std::function<std::unique_ptr<row_source::cursor>(
  const std::string& from, const std::string& to)>;
/// Gets the key of a match, and its value if the scan has seen its row. Without
/// a value, the row may not exist. @returns false to stop before this key.
using retained_taker = std::function<bool(
  std::string_view key, std::optional<std::string_view> value)>;

/// Passes the matches of `search` to `take` in the order of their keys, until
/// the budget is spent. `take` has to enforce the limit.
/// @param prefix  precedes all keys of the cursors.
/// @param is_indexed  the rows include a complete index (`retained_index.hpp`).
/// @returns the key to go on behind, or an empty one if nothing is left.
std::string scan_retained(const retained_opener& open, std::string_view prefix,
                          const retained_search& search, bool is_indexed,
                          const retained_taker& take);

class shard_reader;

/// Carries out the searches. Blocks on the disk.
retained_finds find_retained(const shard_reader& in,
                             const retained_wants& what);

} // namespace troupe::shard
