#pragma once
// The messages of a shared group that its connected members have refused.

#include "shard/state/rows.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace troupe::shard {

/// A refused message waits apart from the backlog, so that it blocks no later
/// message. It is *due* until every node with members has refused it. Then it
/// rests until a member joins or the next retry.
///
/// Only `waiting` is equal on all replicas. The rest guides the leader's
/// proposals, and losing it only repeats an offer.
class refused_messages {
public:
  /// The sequences that no member has at the moment.
  const std::set<std::uint64_t>& waiting() const noexcept { return waiting_; }
  /// Those of `waiting` that are to be offered now.
  const std::set<std::uint64_t>& due() const noexcept { return due_; }
  bool was_refused_by(std::uint64_t sequence, node_life node) const;

  /// All members on `node` have refused the message, which becomes due.
  void add(std::uint64_t sequence, node_life node);
  /// No node is left to ask.
  void rest(std::uint64_t sequence) { due_.erase(sequence); }
  /// A member gets the message. @returns false if it was not waiting.
  bool take(std::uint64_t sequence);
  void finish(std::uint64_t sequence);
  void finish_up_to(std::uint64_t sequence);

  /// Makes all messages due for `node`.
  void member_joined(node_life node);
  /// Retries are needed because a member's rights can change unannounced.
  /// @returns when to call `retry`, unless that is scheduled or nothing rests.
  std::optional<time_point> schedule_retry(time_point now);
  /// Makes the resting messages due for all nodes, if the time has come.
  void retry(time_point now);

  /// Whether a proposal or a disk read for due messages is under way.
  bool is_offering = false;

private:
  static constexpr std::chrono::seconds delay_min{1};

  std::set<std::uint64_t> waiting_;
  std::set<std::uint64_t> due_;
  /// It has all of `waiting_`, and the messages that are being offered again.
  std::map<std::uint64_t, std::vector<node_life>> refused_by_;
  std::chrono::seconds delay_ = delay_min;
  time_point retry_at_ = never;
};

} // namespace troupe::shard
