#pragma once
// Entries of the replicated log as bytes: `LogEntry` of `log.capnp`, unpacked.
// `docs/formats/log.md` has them with examples.

#include "shard/command.hpp"
#include "shard/record_error.hpp"
#include "shard/time_base.hpp"

#include <cstdint>
#include <span>
#include <string>

namespace troupe::shard {

/// The format that `encode_entry` writes, and the newest that is read.
inline constexpr std::uint16_t log_format = 1;

/// The commands of `x` that need the log (`needs_log`), in their order, with
/// its time; possibly none. Times lose what is below a millisecond.
/// `client_ref` and token of a command mean something to this process only and
/// are left out, but for what other nodes of a cluster have to know: who claims
/// a session, and who waits for what is forwarded. Not for reads inside a
/// `forward_command`, which nobody forwards. Any thread.
std::string encode_entry(const log_entry& x, const time_base& times);

/// The entry that `encode_entry` made, in this process or another one. Where
/// nothing is said of whoever waits for a command, it is nobody and its token
/// 0. Memory is bounded by a small multiple of the size of `in`, which may lie
/// at any address and is not needed afterwards. Any thread.
/// @throws record_error  damaged, truncated, of a newer format, or with a kind
///                       of command that is not known here.
log_entry decode_entry(std::span<const std::uint8_t> in,
                       const time_base& times);

/// Gives the entry in `bytes`, which `encode_entry` made, another time.
/// @returns false: it is laid out in another way, and has to be made anew.
bool set_entry_time(std::string& bytes, time_point at, const time_base& times);

/// Milliseconds since 1970: when the entry in `in` was proposed. Copies nothing
/// of what the entry has, so that a large one costs no more than others.
/// @throws record_error
std::int64_t stored_entry_time(std::span<const std::uint8_t> in);

} // namespace troupe::shard
