#pragma once
// How a shard's leader learns that no later leader exists yet.

#include "shard/log/members.hpp"

#include <cstdint>
#include <span>
#include <vector>

namespace troupe::actors {

/// A *round* is proven when a majority of the voters was still in the leader's
/// term after the round began. No later leader can then have promised anything
/// before it. Frames carry the latest round, and requests echo it with their
/// sender's Raft term, so a proof needs neither a disk nor a clock.
/// Not thread-safe.
class term_proof {
public:
  /// @param self  the leader's node.
  explicit term_proof(std::uint32_t self) noexcept : self_(self) {}

  /// Forgets all confirmations. Rounds of earlier terms must be discarded.
  void begin_term(std::uint64_t term);
  std::uint64_t term() const noexcept { return term_; }
  /// @param nodes  as of the last committed change of members.
  void set_voters(std::span<const shard::node_id> nodes);
  bool is_voter(std::uint32_t node) const noexcept;
  /// A round is not left to these voters, because they may be far away. Their
  /// confirmations count like any other.
  void set_distant(std::span<const shard::node_id> nodes);

  /// Begins a round and returns it. Voters confirm it with their next request,
  /// and are asked for one after `hurry` or two calls of `tick`.
  std::uint64_t request() noexcept { return ++round_; }
  /// Somebody waits for the latest round.
  void hurry() noexcept { wanted_ = round_; }
  std::uint64_t round() const noexcept { return round_; }
  /// Round 0 stands for something that needs no proof.
  bool is_proven(std::uint64_t round) const noexcept;
  /// Whether a message that `node` has sent in `term` is a proof by itself for
  /// all that the node knew then, because the node and the leader are a
  /// majority.
  bool is_proven_by(std::uint32_t node, std::uint64_t term) const noexcept;

  /// The node was in `term` after it had received `round`.
  void confirm(std::uint32_t node, std::uint64_t term, std::uint64_t round);
  /// The node has been sent `round`, and will confirm it at once.
  void note_asked(std::uint32_t node, std::uint64_t round) noexcept;
  /// The fewest further voters that complete the awaited round, in which the
  /// last ones to answer are preferred. A distant voter is asked in its turn,
  /// but completes nothing before it answers. After a `tick` it returns all.
  /// @param reachable  the nodes that can be asked.
  std::vector<std::uint32_t>
  take_voters_to_ask(std::span<const std::uint32_t> reachable);
  bool is_awaited() const noexcept { return !is_proven(wanted_); }
  void tick() noexcept;

private:
  struct voter {
    std::uint32_t node = 0;
    std::uint64_t confirmed = 0;
    std::uint64_t asked = 0;
  };

  /// How many voters besides the leader make a majority.
  std::size_t needed() const noexcept;
  void count_confirmations();
  bool is_distant(std::uint32_t node) const noexcept;

  std::uint32_t self_;
  std::uint64_t term_ = 0;
  bool is_voter_ = false;
  std::vector<voter> others_; ///< descending by `confirmed`
  std::vector<shard::node_id> distant_;
  std::uint64_t round_ = 0;
  std::uint64_t proven_ = 0;
  std::uint64_t wanted_ = 0;
  std::uint64_t round_at_tick_ = 0;
  bool asks_all_ = false;
};

} // namespace troupe::actors
