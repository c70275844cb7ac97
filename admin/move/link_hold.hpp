#pragma once
// Keeps new messages from crossing the link while `back` copies older ones.

#include "admin/move/handover.hpp"

namespace troupe::admin::move {

/// Stops the link's action on all nodes, between `begin` and `end`. A message
/// that it holds follows the copies, so it needs no copy of its own. The
/// methods throw `net::drivers::failure`.
class link_hold {
public:
  /// Holds nothing.
  link_hold() = default;
  /// Notes from now on how far the link gets. It holds nothing while the
  /// cluster has nodes of an older release.
  explicit link_hold(const handover& batch);
  ~link_hold();
  link_hold(const link_hold&) = delete;
  link_hold& operator=(const link_hold&) = delete;

  /// @param all  Their backlogs were read after the constructor, and the link
  ///             has delivered them.
  /// @returns whether the link stands still.
  bool begin(const clients& all);
  void end();
  /// Whether the link sends a message of a backlog only after `end`. This is
  /// false for all messages if `end` has found that a node did not wait.
  bool holds(const shard::kept_message& one) const;

private:
  /// @returns the rows of the nodes, unless one has not done the step.
  std::optional<boost::json::array> ask(const std::string& step) const;

  const handover* batch_ = nullptr;
  std::string token_;
  std::size_t nodes_ = 0; ///< that run the link
  bool is_closed_ = false;
  /// The latest sequence of each shard that has crossed; nullopt: no hold.
  std::optional<std::map<std::uint16_t, std::uint64_t>> crossed_;
};

} // namespace troupe::admin::move
