#pragma once
// The index of retained topics, which lists the topics that have a certain
// level at a certain position. ADR 74 has the design.
//
// Its rows follow the messages in the family `retained`. The keys in this file
// lack the shard, like those of `retained_key`.

#include "shard/state/row_reads.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::shard {

/// Begins all keys of the index, and no UTF-8 text. The row with just this key
/// is the index's mark. Its value is the last `retained_key` that is indexed,
/// or empty if all are.
inline constexpr std::string_view retained_index_mark = "\xff";

inline bool is_retained_index_key(std::string_view key) noexcept {
  return key.starts_with(retained_index_mark);
}

/// The keys of the index's rows for a `retained_key`.
std::vector<std::string> retained_index_keys(std::string_view key);
/// The `retained_key` that such a row stands for; empty if it is malformed.
std::string_view indexed_retained_key(std::string_view index_key) noexcept;
/// The lists that each have all matches of `filter`, as the beginnings of their
/// keys. There is none if only wildcards follow the filter's first wildcard.
std::vector<std::string> retained_index_lists(std::string_view filter);

/// Whether the index has all retained topics of `from`. Blocks on the disk.
bool has_retained_index(const row_source& from, std::uint16_t shard);

/// The rows that add the next few topics to an incomplete index. Nothing else
/// may be written between this call and these rows. Blocks on the disk.
/// @returns no rows if the index is complete, or the shard may not have one.
/// @throws record_error, and what `from` throws
std::vector<storage::row> extend_retained_index(const row_source& from,
                                                std::uint16_t shard);

} // namespace troupe::shard
