#pragma once
// The definitions of all streams, as a node knows them.

#include "shard/state/filter_set.hpp"
#include "shard/streams/clock_history.hpp"
#include "shard/streams/stream_records.hpp"

namespace troupe::actors {

class stream_merger;
struct routing_shared;
struct stream_cursor;

/// It is made once for each change, and then read by all reactors.
class stream_catalog {
public:
  explicit stream_catalog(std::vector<shard::stream_definition> all);

  /// Null if the tenant has no stream of this name.
  const shard::stream_definition* find(std::string_view tenant,
                                       std::string_view name) const noexcept;
  /// Whether a stream may keep the messages of this topic.
  bool matches(std::string_view topic) const;

private:
  std::vector<shard::stream_definition> all_;
  shard::filter_set filters_;
};

/// The `stream_cursor::rollback` of a reader that begins now.
std::uint64_t latest_stream_rollback(const routing_shared& node);
/// Moves a cursor from before a restore or recovery back to the end of the
/// messages that have survived, so that it skips no new one.
void follow_stream_rollbacks(const routing_shared& node, stream_cursor& cursor);
/// Its reader follows the topics that a restore or a split has moved.
stream_merger make_stream_merger(const routing_shared& node,
                                 shard::stream_selection selection,
                                 stream_cursor cursor);

/// Converts between positions and Unix microseconds, by the `clock_history` in
/// the cluster metadata. Not thread-safe.
class stream_clock {
public:
  explicit stream_clock(const routing_shared& node) : node_(&node) {}

  std::uint64_t time_of(std::uint64_t position) const;
  /// The last position before this time, but at least 1.
  std::uint64_t position_before(std::uint64_t time) const;

private:
  void read_history() const;

  const routing_shared* node_;
  mutable shard::clock_history history_{{}};
  mutable std::uint64_t known_before_ =
    0; ///< Later positions may have new steps.
};

} // namespace troupe::actors
