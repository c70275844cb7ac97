#pragma once
// Takes a running node from its only shard to the shards of a split.

#include "actors/shards/shard_clock.hpp"
#include "shard/split/split_record.hpp"

#include <atomic>
#include <optional>
#include <vector>

namespace troupe::actors {

class reactor;
class shard_actor;
struct shared_state;

/// The node *switches* its map on all reactors at once, and holds whatever it
/// addresses from then on. It reports that it is *ready* when shard 0 has
/// finished all earlier work. Shard 0 *cuts* when all nodes are ready. The node
/// *opens* the new shards when it has delivered everything from before the cut.
/// Belongs to the reactor of shard 0, unless a method says otherwise.
class node_switch {
public:
  /// What the new shards know from the start, without a summary of their feed.
  struct heritage {
    std::vector<shard::node_life> incarnations{};
    shard_clock clock{};
  };

  explicit node_switch(shared_state& node) : node_(node) {}
  /// Watches the cluster metadata. Call it once, before the node starts.
  void follow();

  /// The node does not switch between these two calls, so that a service can
  /// end its workers first. They are for any thread.
  void postpone() noexcept { ++postponed_; }
  void allow();

  /// Takes the next step in another task, if it is due by then.
  void advance_soon();
  /// The feed has delivered this value of the split's record.
  void delivered(std::string_view record);
  /// The feed has had a gap in which fences may be lost.
  void note_lost_fences() noexcept;

  /// Whether shard 0 still answers a query that was addressed to the only
  /// shard. If so, `end_query` must follow its answer.
  bool begin_query() noexcept;
  void end_query();

  /// It is constant from the cut on, and then for any reactor.
  const heritage& inherited() const noexcept { return heritage_; }

private:
  enum class phase : std::uint8_t {
    idle,
    announced,
    switching,
    draining,
    ready,
    opening, ///< and open
  };

  shard_actor& parent() const noexcept;
  void advance();
  void switch_reactors();
  void switch_node();
  void switch_clients(reactor& on) const;
  void open();
  void release();

  shared_state& node_;
  phase phase_ = phase::idle;
  shard::split_record record_;
  bool is_cut_ = false;
  bool is_due_ = false;
  bool has_lost_fences_ = false;
  std::size_t open_queries_ = 0;
  std::atomic<int> postponed_{0};
  heritage heritage_;
};

} // namespace troupe::actors
