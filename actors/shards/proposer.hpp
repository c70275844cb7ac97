#pragma once
// Turns a shard's commands into log entries.

#include "actors/shards/owed_credit.hpp"
#include "actors/shards/plain_entry.hpp"
#include "actors/shards/shard_access.hpp"
#include "actors/shards/shard_quota.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Gathers commands while the previous entry is pending, and proposes them as
/// one entry. At most one entry is pending: from `propose` until it is applied
/// or taken back. On a single node, reads and other unlogged commands keep
/// their place in it. In a cluster they follow its logged commands, and the
/// feed tells what has become of it. Plain entries may follow it before that,
/// and each of them becomes the pending one in its turn.
class proposer {
public:
  proposer(shard_access& access, shard_quota& quota)
    : reactor_(access.here()),
      access_(access),
      quota_(quota) {}

  /// Moves the commands out of a reactor's batch and gathers them, except for
  /// those for which `intercept(shard::command&)` returns true.
  template <class F>
  void receive(command_batch& in, F&& intercept) {
    credit_.add(in.from, in.commands.size());
    weight sum;
    for (auto& x : in.commands) {
      if (!fenced_.empty() && is_fenced(x)) {
        count_too_late(std::get<shard::publish_command>(x));
        continue;
      }
      sum.add(x);
      if (std::holds_alternative<shard::group_return_command>(x))
        hurry_group_acks();
      if (!intercept(x))
        gathered_.push_back(std::move(x));
    }
    count_uncommitted(sum, 1);
  }
  /// In a cluster, completes a claim, which is decided where it is applied.
  /// Other commands stay as they are.
  void prepare_claim(shard::command& x);
  /// Converts the arrival of a claim from this node's time to the shard's.
  void convert_arrival(shard::claim_command& claim);
  /// Gathers a command of the shard itself.
  void add(shard::command&& what);
  /// Gathers a command for which that reactor's credit is in use.
  void adopt(std::uint16_t from, shard::command&& what) {
    credit_.add(from, 1);
    add(std::move(what));
  }
  /// Puts a command that carries no message in front of all others.
  void add_first(shard::command&& what);
  bool has_commands() const noexcept { return !gathered_.empty(); }
  /// Counts the claims that are gathered or pending.
  std::size_t claims() const;
  /// Whether such a command of that client is gathered or pending.
  bool has_claim_or_release(const std::string& client_id) const;

  /// The client has moved to another node, so its publishes are dropped.
  void fence(client_ref former);
  /// Likewise for its further publishes, if another shard has counted the
  /// fence.
  void inherit_fence(client_ref former) {
    fenced_.insert(shard::connection_number(former));
  }
  const std::set<std::uint64_t>& fenced() const noexcept { return fenced_; }
  /// The connection is closed, and none of its publishes is left.
  void end_fence(client_ref former) {
    fenced_.erase(shard::connection_number(former));
  }
  /// Visits the client of each publish that is gathered or pending.
  void for_each_publisher(const std::function<void(client_ref)>& visit) const;
  bool is_fenced(const shard::command& x) const;
  /// Counts a dropped publication, unless it is a survey.
  void count_too_late(const shard::publish_command& x);
  /// See `shard::log_entry::fences`.
  std::uint16_t fences() const noexcept { return fences_; }
  /// A claim waits for a client of this node, so no release may be deferred.
  void note_eviction();
  /// For a while, the acknowledgements of groups wait for no other entry.
  void hurry_group_acks();
  /// The earlier incarnations of that node are over in this shard.
  void note_incarnation(shard::node_life life);
  const std::vector<shard::node_life>& incarnations() const noexcept {
    return shard_lives_;
  }
  /// This node has become leader. What fell due meanwhile comes first.
  void begin_term();
  /// Tells the node's other shards which node incarnations this one knows.
  void share_incarnations();
  /// Whether the shard has ended all incarnations that the node's other shards
  /// know to be over. If not, it sees to an entry that ends them.
  bool has_ended_incarnations();

  /// Whether no entry is pending, or another one may follow it.
  bool has_room() const;
  std::size_t entries_in_flight() const noexcept {
    return pending_ == nullptr ? 0 : 1 + followers_.size();
  }
  /// Makes an entry of the gathered commands, if the proposer `has_room`.
  /// @param connack_waits  for the confirmation of a forwarded command.
  /// @returns false if there are no commands, or the pacer holds them back.
  bool propose(bool connack_waits);
  /// Null if no entry is pending.
  const shard::entry_ptr& pending() const noexcept { return pending_; }
  /// Whether the pending entry needs a commit before it is applied.
  bool pending_is_logged() const noexcept { return pending_is_logged_; }
  std::chrono::steady_clock::time_point proposed_at() const noexcept {
    return proposed_at_;
  }

  /// The pending entry counts, and is pending no longer. @returns that entry.
  shard::entry_ptr accepted();
  /// The entry that was accepted last has been applied.
  void return_credit() { credit_.repay(reactor_.shared()); }
  /// The pending entry was lost. Its commands are gathered again.
  void take_back();
  /// The state machine refused the pending entry because of a fence. Its
  /// commands and those of its followers are gathered again, without the fenced
  /// publishes.
  void refused();

  /// In a cluster, call it several times a second.
  void tick();

  /// The feed has skipped entries, and all clients of this node will end. A
  /// pending entry that was among them must have been `accepted`.
  /// @param fences  about this node's clients, as the shard has counted them.
  void reconcile_with_gap(std::uint16_t fences);

private:
  /// Of the messages that commands publish.
  struct weight {
    std::int64_t bytes = 0;
    std::int64_t messages = 0;
    void add(const shard::command& x) noexcept;
  };
  struct follower {
    shard::entry_ptr entry;
    std::chrono::steady_clock::time_point proposed_at;
  };
  /// @param sign  1 if they come, and -1 if they go.
  void count_uncommitted(weight change, int sign);
  void set_stalled(bool is_stalled);
  /// Drops publishes whose clients have left this node, without an answer.
  template <class Predicate>
  void drop(std::vector<shard::command>& from, Predicate which);
  /// Whether `gathered_` waits for more commands; see `proposal_pacer`.
  bool holds_back(bool connack_waits);
  /// Ends the incarnations that other shards know to be over, before all else.
  void end_incarnations_first();
  /// Whether the shard has ended the incarnations before `life`.
  bool has_seen(shard::node_life life) const;
  std::vector<shard::command> take_gathered();
  void note_commits(const shard::log_entry& entry, bool logged);

  reactor& reactor_;
  shard_access& access_;
  shard_quota& quota_;
  std::vector<shard::command> gathered_;
  shard::entry_ptr pending_;
  bool pending_is_logged_ = false;
  std::chrono::steady_clock::time_point proposed_at_;
  std::vector<follower> followers_;    ///< of `pending_`
  plain_entry last_ = plain_entry::no; ///< of the entries in flight
  owed_credit credit_;
  std::set<std::uint64_t> fenced_; ///< by `shard::connection_number`
  std::uint16_t fences_ = 0;       ///< see `shard::log_entry::fences`
  shard::time_point claim_waits_until_ = shard::time_point::min();
  shard::time_point paces_leases_until_ = shard::time_point::min();
  std::int64_t load_ = 0; ///< see `publish_window`; gathered or pending
  /// Without progress, `load_` does not count in `metrics::commit_load`.
  bool is_stalled_ = false;
  shard::time_point progress_at_{};
  std::vector<shard::node_life> shard_lives_; ///< the latest of each node
  latest_lives::view lives_;
  std::uint64_t seen_revision_ = 0; ///< of `lives_`, which the shard has all of
};

} // namespace troupe::actors
