#pragma once
// A replica's data in log.db beside the entries of `log_codec.hpp`.
// `docs/formats/log.md` has it.

#include "shard/log/members.hpp"
#include "shard/record_error.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::shard {

/// The part of past elections that a replica must not forget.
struct hard_state {
  std::uint64_t term = 0;
  std::uint64_t vote = 0;   ///< `node_id`; 0: none in this term
  std::uint64_t commit = 0; ///< committed up to here, at least
  friend bool operator==(const hard_state&, const hard_state&) = default;
};

std::string encode_hard_state(const hard_state& x);
/// @throws record_error  damaged, or of a newer format.
hard_state decode_hard_state(std::span<const std::uint8_t> in);

/// Where a shard whose state came from another node has the `log_start` of it:
/// in the family `applied`, behind the row of the state.
std::string start_key(std::uint16_t shard);
std::string encode_log_start(const log_start& x);
/// @throws record_error  damaged, or of a newer format.
log_start decode_log_start(std::span<const std::uint8_t> in);

/// What an entry is about. Stored, and the core's own numbers (`EntryType`).
enum class entry_type : std::uint8_t {
  commands = 0, ///< of the shard
  members = 1,  ///< a change of the replicas; the shard has nothing to apply
};

/// An entry of Raft's log: the term in which it was proposed, and for commands
/// the bytes of `encode_entry`; none in the one that a leader begins its term
/// with. A change of members has the core's bytes (`ConfChange`).
struct raft_entry {
  std::uint64_t term = 0;
  entry_type type = entry_type::commands;
  std::span<const std::uint8_t> bytes; ///< borrowed
};

std::string encode_raft_entry(const raft_entry& x);
/// @throws record_error  shorter than its head, or of an unknown type.
raft_entry decode_raft_entry(std::span<const std::uint8_t> in);

/// The bytes of an entry of the type `members`.
/// @throws record_error  damaged, or a change that is never asked for.
member_change decode_member_change(std::span<const std::uint8_t> in);

} // namespace troupe::shard
