#pragma once
// A resident table for rows that are only looked up, never listed in order.

#include "protocol/hash.hpp"
#include "shard/state/resident_table.hpp"

#include <string_view>
#include <unordered_map>

namespace troupe::shard {

struct text_hash {
  using is_transparent = void;
  // Without `noexcept`, a map stores each hash and need not read other keys.
  std::size_t operator()(std::string_view x) const {
    return static_cast<std::size_t>(protocol::hash64(x));
  }
};
template <class Key, class Entry>
using by_text = std::unordered_map<Key, Entry, text_hash, std::equal_to<>>;
template <class Row>
using hashed_rows = resident_table<Row, by_text>;

} // namespace troupe::shard
