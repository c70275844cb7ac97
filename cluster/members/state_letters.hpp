#pragma once
// The rows of a shard on their way from node to node.

#include "protocol/types.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cluster::members {

struct state_row {
  std::uint8_t family = 0;
  std::string key;
  std::string value;

  static constexpr std::size_t overhead = 9;
  /// The bytes that count toward the limits of a part and of memory.
  std::size_t size() const noexcept {
    return key.size() + value.size() + overhead;
  }
};

/// Rows of a shard as of one index, one part of them. Parts arrive in order,
/// and one answer may confirm several.
struct state_part {
  std::uint64_t transfer = 0; ///< the sender's number for all parts
  std::uint32_t number = 0;   ///< from 0
  bool last = false;
  std::string start; ///< `encode_log_start` of that index
  std::vector<state_row> rows;
  std::string compressed_rows{}; ///< in place of `rows`, unless it is empty
};
/// Leaves the rows as they are if they are too large or would not shrink.
void compress_rows(state_part& x);
/// @throws cluster::record_error
void decompress_rows(state_part& x);
std::string encode(const state_part& x);
/// @throws cluster::record_error
state_part decode_part(protocol::bytes_view in);

/// What the receiver says to a part.
struct state_answer {
  enum class what : std::uint8_t {
    next,  ///< has all parts before `number`
    has,   ///< its state is that of entry `number`, or later
    fails, ///< it will not have this one
  };
  std::uint64_t transfer = 0;
  what is = what::next;
  std::uint64_t number = 0;
};
std::string encode(const state_answer& x);
/// @throws cluster::record_error
state_answer decode_answer(protocol::bytes_view in);

} // namespace troupe::cluster::members
