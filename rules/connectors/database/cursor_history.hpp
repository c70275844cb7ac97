#pragma once
// Detects a database that has lost commits, as a standby may after a fail-over.

#include "rules/connectors/database/cursors.hpp"

#include <mutex>

namespace troupe::rules::connectors {

/// The times of the messages whose rows are missing, in milliseconds.
struct lost_period {
  std::int64_t from_ms = 0; ///< 0: the cursor is gone altogether
  std::int64_t to_ms = 0;

  void add(const lost_period& other);
  /// The text of the alarm.
  std::string describe() const;
};

/// The cursors that this process has committed last. Thread-safe.
class cursor_history {
public:
  /// @param table  names the cursor table and its database.
  void remember(const std::string& table, const cursors& committed);
  /// @param found  as they were just read from that table.
  /// @returns nullopt unless one of them is behind its last commit.
  std::optional<lost_period> compare(const std::string& table,
                                     const cursors& found) const;

private:
  mutable std::mutex mutex_;
  /// By table and sink, then by shard.
  std::map<std::string, std::map<std::uint16_t, position>> committed_;
};

} // namespace troupe::rules::connectors
