#pragma once
// Finds the newest entries of the audit log that match a filter.

#include "shard/audit/audit_records.hpp"
#include "shard/streams/stream_store.hpp"

namespace troupe::shard {

class row_source;

/// It is made on the shard's reactor, and can then run on any thread.
class audit_search {
public:
  /// @param query  has a limit above 0.
  audit_search(const stream_store& chains, audit_query query);

  bool needs_disk() const noexcept { return !stored_.empty(); }
  /// @param rows  may be null unless it `needs_disk`.
  /// @throws record_error, and what `rows` throws
  audit_answer run(const row_source* rows) const;

  struct stored_segment {
    std::uint64_t stream = 0;
    std::uint64_t evicted = 0; ///< later positions are in `resident_`
    stream_segment segment{};
  };

private:
  audit_query query_;
  std::vector<message_ptr> resident_;
  std::vector<stored_segment> stored_;
};

} // namespace troupe::shard
