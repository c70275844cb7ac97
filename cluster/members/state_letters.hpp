#pragma once
// The rows of a shard on their way from node to node.

#include "protocol/types.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace troupe::cluster::members {

/// Rows of a shard as of one index, one part of them. The receiver asks for
/// each part when it has the one before.
struct state_part {
  std::uint64_t transfer = 0; ///< the sender's number for all parts
  std::uint32_t number = 0;   ///< from 0
  bool last = false;
  std::string start; ///< `encode_log_start` of that index
  std::string rows;  ///< as `add_row` makes them
};
std::string encode(const state_part& x);
/// @throws cluster::record_error
state_part decode_part(protocol::bytes_view in);

void add_row(std::string& to, std::uint8_t family, std::string_view key,
             std::string_view value);
/// @throws cluster::record_error, and what `each` throws
void for_each_row(
  std::string_view rows,
  const std::function<void(std::uint8_t family, std::string_view key,
                           std::string_view value)>& each);

/// What the receiver says to a part.
struct state_answer {
  enum class what : std::uint8_t {
    next,  ///< wants part `number`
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
