#pragma once
// Divides the rows of a replica that has applied the cut of a split (ADR 69).

#include "actors/shards/flusher.hpp"
#include "actors/shards/shard_replica.hpp"

#include <functional>

namespace troupe::actors {

/// Writes the rows of all shards on a disk thread, and has them take the place
/// of the replica's in one write. A crash before that leaves the replica at the
/// cut, and it begins again.
class shard_splitter {
public:
  /// @param owner  contains the splitter, and is kept alive while it works.
  shard_splitter(pinned_on<reactor>& owner, shard_replica& replica,
                 flusher& rows)
    : owner_(owner),
      replica_(replica),
      flusher_(rows) {}

  /// Nothing may be applied, flushed or installed until `done` is called. If
  /// the owner ends first, it is not called.
  void begin(std::function<void()> done);
  bool is_active() const noexcept { return is_active_; }

private:
  pinned_on<reactor>& owner_;
  shard_replica& replica_;
  flusher& flusher_;
  bool is_active_ = false;
};

} // namespace troupe::actors
