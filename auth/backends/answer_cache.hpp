#pragma once
// The recent answers of one back end on one node.

#include "auth/backends/backend.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <memory>

namespace troupe::auth::backends {

/// The HMAC-SHA256 of a query, so that no password is kept.
using query_key = std::array<std::uint64_t, 4>;

/// When it is full, the oldest answer is dropped. Not thread-safe, and callers
/// pass the time.
class answer_cache {
public:
  using clock = std::chrono::steady_clock;

  struct entry {
    query_key key;
    std::shared_ptr<const reply> answer;
    clock::time_point expires_at;
    clock::time_point asked_at{};
  };

  /// @param stale_max  how long an entry is kept after it has expired.
  answer_cache(std::size_t max_count, clock::duration stale_max)
    : max_count_{max_count},
      stale_max_{stale_max} {}

  /// @returns the entry, which may have expired, or null.
  const entry* find(const query_key& key, clock::time_point now) const;
  void store(entry added);
  /// Drops up to `limit` entries that `find` no longer returns.
  /// @returns whether there may be more of them.
  bool drop_outdated(clock::time_point now, std::size_t limit);
  /// Moves all entries to the result, so that they can be freed without a lock.
  answer_cache take_all();
  std::size_t size() const noexcept { return index_.size(); }

private:
  void drop_oldest();

  std::size_t max_count_;
  clock::duration stale_max_;
  std::list<entry> entries_; ///< the oldest first
  /// A tree, because rehashing a million entries would stall the reactors.
  std::map<query_key, std::list<entry>::iterator> index_;
};

} // namespace troupe::auth::backends
