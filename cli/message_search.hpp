#pragma once
// Finds the messages in the databases of a stopped broker.

#include "protocol/message.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::cli {

struct databases;

/// It is valid only during the call that it is passed to.
struct found_message {
  /// `backlog`, `retained`, `delayed`, `session`, `stream` or `log`.
  std::string_view source{};
  std::string_view owner{};   ///< the session or the stream, or else empty
  std::uint64_t sequence = 0; ///< in its shard; 0: not known
  std::optional<std::int64_t> due_ms{}; ///< if it is delayed
  /// Only for `log`: whether this node knows that the entry is committed.
  std::optional<bool> is_committed{};
  std::int64_t received_ms = 0;
  std::uint16_t shard = 0;
  const protocol::message* message = nullptr;
};

/// Times are those of the wall clock, in Unix milliseconds.
struct message_search {
  std::optional<std::int64_t> since_ms{};
  /// How far the shards' time was behind the wall clock when the broker ran.
  std::int64_t clock_lag_ms = 0;
  std::function<void(const found_message&)> on_message{};
  /// If it is set, the search reads the entries of the audit log instead of
  /// messages. It may pass an entry twice, and some from before `since_ms`.
  std::function<void(std::string_view line)> on_audit_entry{};
  /// Gets the description of each row or log entry that cannot be decoded.
  std::function<void(const std::string&)> on_damage{};
};

/// Reads one row at a time, and changes nothing. The rows lack the messages of
/// the last seconds, so it also reads the log entries that follow them.
/// @throws storage::storage_error, and what the functions of `search` throw
void find_messages(const databases& in, const message_search& search);

} // namespace troupe::cli
