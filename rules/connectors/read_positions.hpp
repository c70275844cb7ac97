#pragma once
// A source's cursors in all partitions or queues of its topic.

#include "rules/connectors/connector.hpp"
#include "rules/connectors/read_cursor.hpp"

#include <map>

namespace troupe::rules::connectors {

/// An offset that a consumer group has.
struct group_offset {
  enum class author : std::uint8_t { unknown, troupe, other };
  std::int64_t offset = 0;
  author by = author::unknown;
};

/// A source stores its positions here before it commits them to its group,
/// because the group can go back in time together with the log.
class read_positions {
public:
  /// Notes that cannot be read count as none.
  explicit read_positions(source_memory memory);
  /// The notes for `source_host::remember`; see docs/formats/state.md.
  std::string encode() const;

  bool empty() const { return all_.empty(); }
  /// Returns null if the log has no position. Cursors keep their addresses.
  read_cursor* find(const std::string& log);
  /// Like `find`, but takes the group's offset if there is no position, or if
  /// an operator may have set that offset.
  read_cursor* resume(const std::string& log,
                      std::optional<group_offset> committed);
  read_cursor& place(const std::string& log, const read_position& at);
  /// Skips the records from before the source's first start.
  /// @param is_late  the log could not be reached at the first attempt.
  read_cursor& place_at_first_start(const std::string& log, std::int64_t end,
                                    bool is_late = false);

  /// Empty if the server or its client library has no IDs.
  const std::string& topic_id() const { return topic_id_; }
  /// If the topic has had another ID, all cursors move to the beginning.
  /// @returns whether they have.
  bool set_topic_id(const std::string& id);

private:
  struct entry {
    read_cursor cursor{};
    /// The `source_memory::revision` with which the group was last asked.
    std::uint64_t revision = 0;
  };

  source_memory memory_;
  std::string topic_id_;
  std::map<std::string, entry> all_;
};

} // namespace troupe::rules::connectors
