#pragma once
// The PUBREL packets that a client repeats after it has resumed its session.

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::actors {

/// The first PUBREL may still be on its way to the topic's shard, which would
/// drop a new message with the same Packet Identifier as a duplicate. PUBCOMP
/// therefore waits until the session's shard says that the identifier is free.
/// Not thread-safe.
class repeated_releases {
public:
  /// Notes that the session's shard is being asked about this identifier.
  void add(std::uint16_t packet_identifier) {
    asked_.push_back(packet_identifier);
  }
  /// The identifier is free. @returns false if it was not asked about.
  bool finish(std::uint16_t packet_identifier) {
    const auto at = std::find(asked_.begin(), asked_.end(), packet_identifier);
    if (at == asked_.end())
      return false;
    asked_.erase(at);
    return true;
  }
  /// The identifier is still in use. @returns false if it was not asked about.
  bool postpone(std::uint16_t packet_identifier) {
    if (!finish(packet_identifier))
      return false;
    postponed_.push_back(packet_identifier);
    return true;
  }
  /// Returns the postponed identifiers, which the caller must ask about again.
  std::vector<std::uint16_t> ask_again() {
    asked_.insert(asked_.end(), postponed_.begin(), postponed_.end());
    return std::exchange(postponed_, {});
  }

private:
  std::vector<std::uint16_t> asked_;
  std::vector<std::uint16_t> postponed_;
};

} // namespace troupe::actors
