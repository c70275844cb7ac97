#pragma once
// The topics for which a node expects that their shard stores messages.

#include "protocol/hash.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// A node without a replica does not know the durable filters. This cache of
/// fixed size saves it the round trip in which the leader returns a message. A
/// wrong answer costs only time. Not thread-safe.
class stored_topics {
public:
  /// For two million topics in 16 shards, in 4 MiB.
  static constexpr std::size_t slots = std::size_t{1} << 17;

  bool contains(std::string_view topic) const noexcept {
    if (fingerprints_.empty())
      return false;
    const auto hash = hash_of(topic);
    return fingerprints_[hash % slots] == fingerprint_of(hash);
  }
  void add(std::string_view topic) {
    fingerprints_.resize(slots);
    const auto hash = hash_of(topic);
    fingerprints_[hash % slots] = fingerprint_of(hash);
  }
  void remove(std::string_view topic) noexcept {
    if (contains(topic))
      fingerprints_[hash_of(topic) % slots] = 0;
  }

private:
  /// The seed differs from that of `shard_of`, which all these topics share.
  static std::uint64_t hash_of(std::string_view topic) noexcept {
    return protocol::hash64(topic, slots);
  }
  static std::uint16_t fingerprint_of(std::uint64_t hash) noexcept {
    return static_cast<std::uint16_t>(hash >> 48U | 1U);
  }

  std::vector<std::uint16_t> fingerprints_; ///< empty until the first `add`
};

} // namespace troupe::actors
