#pragma once
// Stored messages that are given up, and the subscribers that lose them.

#include "shard/state/rows.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::shard {

/// Stored messages that one durable subscriber will never get.
struct discard {
  std::string client_id{}; ///< may be empty for a group
  filter_name name{};      ///< empty: several filters
  protocol::drop_reason why = protocol::drop_reason::session_ended;
  std::size_t count = 0;
  /// The part of `count` that `shard_effects::dropped` reports.
  std::size_t counted = 0;
};

/// What a subscriber was still owed of a filter when it gave the filter up.
struct owed_messages {
  struct other_hold {
    std::uint32_t filter = 0;
    std::uint64_t start = 0;
  };

  discard found{}; ///< as far as it has been counted
  std::uint32_t filter = 0;
  std::uint64_t after = 0;      ///< It was owed the messages behind this one.
  std::uint64_t disk_up_to = 0; ///< Later messages were counted in memory.
  // The exceptions of a group, in ascending order:
  std::vector<std::uint64_t> open{};    ///< owed, although not behind `after`
  std::vector<std::uint64_t> settled{}; ///< finished, or with a member
  /// A message that the session also has by one of these is not lost here.
  std::vector<other_hold> others{};

  /// No message up to this sequence is owed.
  std::uint64_t start() const noexcept {
    return open.empty() ? after : open.front() - 1;
  }
  bool includes(std::uint64_t sequence) const {
    return (sequence > after
            || std::binary_search(open.begin(), open.end(), sequence))
           && !std::binary_search(settled.begin(), settled.end(), sequence);
  }
  /// @param filters  all that the message is stored for.
  bool is_held_otherwise(std::uint64_t sequence,
                         std::span<const std::uint32_t> filters) const {
    return std::any_of(others.begin(), others.end(), [&](const auto& other) {
      return sequence > other.start
             && std::find(filters.begin(), filters.end(), other.filter)
                  != filters.end();
    });
  }
};

/// The messages of one filter that a limit removes, in ascending order.
struct excess_messages {
  std::vector<std::uint64_t> too_old{};
  std::vector<std::uint64_t> too_many{};

  /// Appends what a holder loses that is done up to a sequence. The ledger has
  /// these messages already.
  void add_losses(const std::string& client_id, const filter_name& name,
                  std::uint64_t done, std::vector<discard>& to) const {
    const auto add = [&](const std::vector<std::uint64_t>& all,
                         protocol::drop_reason why) {
      if (const auto count = static_cast<std::size_t>(
            all.end() - std::upper_bound(all.begin(), all.end(), done));
          count != 0)
        to.push_back({client_id, name, why, count, count});
    };
    add(too_old, protocol::drop_reason::expired);
    add(too_many, protocol::drop_reason::queue_full);
  }
};

} // namespace troupe::shard
