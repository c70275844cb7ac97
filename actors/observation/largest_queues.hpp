#pragma once
// Which sessions end first when the queues have used up their memory.

#include "shard/client_ref.hpp"

#include <cstddef>
#include <vector>

namespace troupe::actors {

/// Keeps the sessions that hold the most, of any number. Not thread-safe.
class largest_queues {
public:
  struct holder {
    shard::client_ref who;
    std::size_t bytes = 0;
  };

  explicit largest_queues(std::size_t kept = 4'096) : kept_(kept) {}

  void add(holder session);
  /// The largest come first. Those that differ by less than a sixteenth may be
  /// ordered by reactor instead, so that one task can end many of them.
  std::vector<holder> take();

private:
  void trim();

  std::size_t kept_;
  std::vector<holder> holders_;
};

} // namespace troupe::actors
