#pragma once
// The topics for which a node expects that their shard stores messages.

#include "protocol/hash.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// A node without a replica does not know the durable filters. This cache of
/// fixed size saves it the round trip in which the leader returns a message. A
/// wrong answer costs only time. Not thread-safe.
///
/// In a fleet, many topics are new to the cache. It therefore also learns their
/// *pattern*, in which a level with a digit stands for any such level.
class stored_topics {
public:
  /// For two million topics in 16 shards, in 4 MiB.
  static constexpr std::size_t slots = std::size_t{1} << 17;
  /// A pattern counts as stored after this many of its topics in a row.
  static constexpr std::uint8_t pattern_evidence = 16;

  bool contains(std::string_view topic) const noexcept {
    if (fingerprints_.empty())
      return false;
    const auto hash = hash_of(topic);
    return fingerprints_[hash % slots] == fingerprint_of(hash);
  }
  /// Like `contains`, but also true if the topic's pattern counts as stored.
  bool expects(std::string_view topic) const noexcept {
    return contains(topic)
           || (!evidence_.empty()
               && evidence_[pattern_of(topic)] == pattern_evidence);
  }
  void add(std::string_view topic) {
    fingerprints_.resize(slots);
    evidence_.resize(pattern_slots);
    const auto hash = hash_of(topic);
    auto& slot = fingerprints_[hash % slots];
    if (auto& seen = evidence_[pattern_of(topic)];
        slot != fingerprint_of(hash) && seen < pattern_evidence)
      ++seen;
    slot = fingerprint_of(hash);
  }
  /// A message of this topic was not stored.
  void remove(std::string_view topic) noexcept {
    if (fingerprints_.empty())
      return;
    evidence_[pattern_of(topic)] = 0;
    if (contains(topic))
      fingerprints_[hash_of(topic) % slots] = 0;
  }

private:
  static constexpr std::size_t pattern_slots = std::size_t{1} << 14;

  static std::size_t pattern_of(std::string_view topic) noexcept {
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    std::uint64_t hash = 0;
    for (std::size_t at = 0; at <= topic.size();) {
      const auto level = topic.substr(at, topic.find('/', at) - at);
      hash = protocol::hash64(
        std::any_of(level.begin(), level.end(), is_digit) ? "+" : level, hash);
      at += level.size() + 1;
    }
    return hash % pattern_slots;
  }
  /// The seed differs from that of `shard_of`, which all these topics share.
  static std::uint64_t hash_of(std::string_view topic) noexcept {
    return protocol::hash64(topic, slots);
  }
  static std::uint16_t fingerprint_of(std::uint64_t hash) noexcept {
    return static_cast<std::uint16_t>(hash >> 48U | 1U);
  }

  std::vector<std::uint16_t> fingerprints_; ///< empty until the first `add`
  std::vector<std::uint8_t> evidence_;      ///< by pattern; likewise
};

} // namespace troupe::actors
