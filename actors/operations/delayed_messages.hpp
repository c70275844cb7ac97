#pragma once
// The `$delayed` messages that wait in the shards, for operators.

#include "base/result.hpp"
#include "protocol/message.hpp"
#include "shard/time_base.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

class node;

/// The same on every node, and across restarts and a split.
struct delayed_id {
  std::int64_t due_ms = 0; ///< in stored time
  std::uint16_t shard = 0; ///< that has accepted the message
  std::uint64_t number = 0;
};

struct delayed_message {
  delayed_id id;
  std::uint16_t shard = 0; ///< that has the message now
  protocol::time_point due;
  protocol::message_ptr message;
};

/// Asks the shards' leaders, so every method fails with `unavailable` without a
/// quorum. Blocks; not on a reactor.
class delayed_messages {
public:
  /// @param tenant  if not empty, messages count as missing unless they are
  ///                below its prefix, or it has published them for its devices.
  explicit delayed_messages(node& of, std::string tenant = {});

  struct page {
    std::vector<delayed_message> rows; ///< the earliest first, without payloads
    std::optional<std::size_t> total;  ///< unknown for a tenant after a cursor
    std::string next;                  ///< the next `after`; empty at the end
  };
  /// The error is `invalid` if `after` is neither empty nor a page's `next`.
  base::result<page> list(std::size_t skip, std::size_t limit,
                          std::string_view after = {}) const;
  base::result<delayed_message> find(const delayed_id& id) const;
  base::result<void> remove(const delayed_id& id) const;
  /// Removes all messages for a topic name. @returns how many there were.
  base::result<std::size_t> remove_topic(std::string_view topic) const;
  base::result<void> remove_all() const;

private:
  class shard_cursor;

  /// Messages with lower numbers were in shard 0 before a split.
  std::uint64_t split_number() const;
  bool sees(const delayed_message& x) const;
  /// Removes the messages of a shard that a query finds.
  base::result<std::size_t> remove_found(std::uint16_t index,
                                         std::string_view topic) const;

  node& node_;
  shard::time_base times_;
  std::string tenant_;
};

} // namespace troupe::actors
