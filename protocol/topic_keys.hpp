#pragma once
// Topic keys: the levels of a topic that decide its shard and its order
// (ADR 48).

#include "protocol/hash.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::protocol {

/// A list of patterns such as `cmd/+` or `spBv1.0/+/*/+`. A pattern matches the
/// first levels of a topic, whose key is then the levels at its `+`. A `*`
/// stands for a level that is ignored. The first matching pattern applies. If
/// there is none, all are tried again with `+/` before them, for a tenant's
/// prefix. Topics that begin with `$` have no key.
///
/// The hashes decide where data is stored, so they must never change.
class topic_keys {
public:
  topic_keys() = default;
  /// @param patterns  have no `problem_of`.
  explicit topic_keys(std::vector<std::string> patterns);

  /// Says why the patterns are invalid, or returns an empty text.
  static std::string problem_of(const std::vector<std::string>& patterns);

  const std::vector<std::string>& patterns() const noexcept {
    return patterns_;
  }
  bool empty() const noexcept { return patterns_.empty(); }

  /// The hash of a topic's key, or of the key that all topics of a filter
  /// share. Returns nullopt if there is no such key.
  std::optional<std::uint64_t> key_of(std::string_view filter) const noexcept {
    return empty() ? std::nullopt : find_key(filter);
  }
  /// The hash of a topic's key, or else that of the whole topic.
  std::uint64_t hash_of(std::string_view topic) const noexcept {
    const auto key = key_of(topic);
    return key ? *key : hash64(topic);
  }

private:
  struct parsed_pattern {
    std::vector<std::string> levels;
    std::uint64_t seed = 0; ///< tells the patterns without a `+` apart
  };

  std::optional<std::uint64_t> find_key(std::string_view filter) const noexcept;

  std::vector<std::string> patterns_;
  std::vector<parsed_pattern> parsed_; ///< in the order in which they are tried
};

} // namespace troupe::protocol
