#pragma once
// The history of alarms in the cluster metadata; see docs/formats/alarms.md.

#include "actors/observation/alarm_board.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::server {

/// Copies this node's alarms from its `alarm_board` to the metadata. Alarms are
/// most frequent when nothing can be committed, so each step compares the two
/// and writes what is missing. It belongs to one thread, and never waits.
class alarm_recorder {
public:
  explicit alarm_recorder(actors::shared_state& node) : node_(node) {}

  /// @param most  the ended alarms of this node that are kept.
  void set_limit(std::size_t most);
  /// Call it once a second.
  void step(std::int64_t now_ms);

private:
  void store_ended(const actors::alarm& ended);
  void store_active(const std::vector<actors::alarm>& active,
                    std::vector<actors::alarm>& ended, std::int64_t now_ms);
  void trim(std::int64_t now_ms);
  void write(std::string key, std::optional<std::string> value);

  actors::shared_state& node_;
  std::size_t limit_ = 0;
  bool needs_trim_ = true;
  bool has_written_ = false; ///< in this step
  std::uint64_t cleared_revision_ = 0;
  /// The writes that are neither committed nor timed out.
  std::shared_ptr<std::atomic<std::size_t>> open_writes_ =
    std::make_shared<std::atomic<std::size_t>>(0);
};

/// The ended alarms of all nodes, the newest first, including those that this
/// node has not stored yet.
std::vector<actors::alarm> ended_alarms(const actors::shared_state& node,
                                        std::int64_t now_ms);

/// Clears the history of all nodes, also of stopped ones. It blocks.
/// @returns false without a majority.
bool clear_ended_alarms(actors::shared_state& node, std::int64_t now_ms);

} // namespace troupe::server
