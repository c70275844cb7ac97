#pragma once
// The topics on which a live message has passed a scan for retained messages.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::actors {

/// A scan skips the older retained messages of these topics. The latest topics
/// are known with their details, and earlier ones by a hash. When the hashes
/// fill their memory, they turn into a Bloom filter of the same size, which
/// never forgets a topic but may claim one wrongly (ADR 76). Not thread-safe.
class passed_topics {
public:
  /// A live message, or the newest of several.
  struct passage {
    std::uint64_t sequence = 0; ///< in its shard
    std::uint32_t token = 0;    ///< of the newest scan that it has passed
  };
  /// The `sequence` of a message that follows every retained one of its scans.
  static constexpr std::uint64_t unlogged = ~std::uint64_t{0};

  explicit passed_topics(std::size_t latest_max = 8'192,
                         std::size_t hashes_max = 524'288) noexcept
    : latest_max_(latest_max),
      hashes_max_(hashes_max) {}

  void add(std::string_view topic, passage message);
  /// Takes one `add` back, because the client does not get that message.
  void remove(std::string_view topic);
  /// Whether a newer message has passed the scan that has found this row.
  bool has_newer(std::string_view topic, passage row) const;

  /// The hashes of the latest topics, for a session's record.
  std::string encode_latest() const;
  /// @param token  of the newest scan that is resumed.
  void decode_latest(std::string_view hashes, std::uint32_t token);
  /// The hashes of the earlier topics, or the filter's bits.
  std::string encode_earlier() const;
  /// Call it before anything is added.
  void decode_earlier(std::string_view words, bool is_filter,
                      std::uint32_t token);
  bool is_filter() const noexcept { return is_filter_; }
  /// Changes when `encode_earlier` does. It is 0 while that is empty.
  std::uint64_t earlier_digest() const noexcept { return earlier_digest_; }

private:
  struct entry {
    passage newest;
    std::size_t count = 0;
  };
  void add_hash(std::uint64_t hash, passage message);
  void forget_details();
  void add_to_filter(std::uint64_t hash) noexcept;

  std::size_t latest_max_;
  std::size_t hashes_max_;
  std::unordered_map<std::uint64_t, entry> latest_; ///< by hash
  std::vector<std::uint64_t> earlier_; ///< sorted hashes, or the filter's bits
  passage newest_; ///< of all; it stands for the details of `earlier_`
  std::uint64_t earlier_digest_ = 0;
  bool is_filter_ = false;
};

} // namespace troupe::actors
