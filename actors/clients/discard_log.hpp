#pragma once
// Tells operators which clients have lost stored messages.

#include "protocol/client_session.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>

namespace troupe::actors {

struct device_shared;

/// Sums up each client's losses, which come from many shards and filters, so
/// that the log can name every client without a rate limit. Thread-safe.
class discard_log {
public:
  /// Further subscribers between two reports are only counted.
  static constexpr std::size_t subscribers_max = 20'000;

  /// @param client_id  may be empty for a group.
  /// @param topic      a name or a filter; may be empty.
  void add(std::string_view client_id, std::string_view topic,
           protocol::drop_reason why, std::size_t count);
  /// Writes one line for each subscriber and reason, and adds it to the
  /// timeline of a device. Call it once a second, and not on a reactor.
  void report(device_shared& node);

private:
  /// The Client Identifier, or else the filter of a group; and the reason.
  using subscriber =
    std::tuple<std::string, std::string, protocol::drop_reason>;
  struct loss {
    std::string topic; ///< of the first message
    std::uint64_t count = 0;
  };

  std::mutex mutex_; ///< guards the members below
  std::map<subscriber, loss> losses_;
  std::uint64_t unnamed_count_ = 0;
};

} // namespace troupe::actors
