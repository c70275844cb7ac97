#include "cluster/members/placement_policy.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// One run of the policy over one placement.
class placement_round {
public:
  placement_round(placement& layout, const std::vector<node_condition>& nodes,
                  std::chrono::milliseconds replace_after)
    : layout_(layout) {
    std::map<std::string, int> zones;
    for (const auto& condition : nodes) {
      auto& entry = nodes_[condition.node];
      entry.condition = condition;
      entry.zone = zones.emplace(condition.zone, static_cast<int>(zones.size()))
                     .first->second;
      entry.departs = condition.is_leaving
                      || (replace_after.count() != 0 && !condition.is_drained
                          && condition.away_for >= replace_after);
      if (!condition.is_leaving)
        members_.push_back(condition.node);
    }
    std::sort(members_.begin(), members_.end());
    for (const auto& one : layout_.shards)
      for (const auto node : one.nodes)
        ++nodes_[node].load;
  }

  void run() {
    if (members_.empty() || !provide_minimum())
      return;
    for (auto& one : layout_.shards)
      abandon_if_failed(one);
    if (is_any_member([](const node_condition& member) {
          return member.is_up && member.is_drained;
        }))
      return;
    bool is_repaired = true;
    for (std::size_t i = 0; i < layout_.shards.size(); ++i)
      is_repaired = repair(i) && is_repaired;
    if (is_repaired && are_replicas_up())
      balance();
  }

private:
  using node_id = shard::node_id;
  static constexpr int no_zone_limit = std::numeric_limits<int>::max();

  struct node_entry {
    node_condition condition{.is_leaving = true, .is_up = false};
    int zone = -1;
    bool departs = true;  ///< Its replicas should go elsewhere.
    std::size_t load = 0; ///< the shards that want it
  };
  struct replica_move {
    std::size_t shard_index = 0;
    node_id from = node_id::none; ///< none: the shard gains a replica
    node_id to = node_id::none;
  };

  template <class Predicate>
  bool is_any_member(const Predicate& holds) {
    return std::any_of(members_.begin(), members_.end(), [&](node_id node) {
      return holds(nodes_[node].condition);
    });
  }

  /// A node that was replaced stays lost until it returns, although each new
  /// planner counts its absence from zero.
  static bool is_lost(const node_entry& entry) {
    return entry.departs
           || (entry.load == 0 && entry.condition.has_started
               && !entry.condition.is_up);
  }

  /// Five replicas of shard 0 survive two failures, unless three of them would
  /// share a zone: then three replicas in three zones are safer. A lost member
  /// does not count, or a leaving node would wait for it to take a replica.
  bool has_room_for_five() {
    std::map<int, std::size_t> sizes;
    std::size_t places = 0;
    std::size_t staying = 0;
    for (const auto node : members_)
      if (const auto& entry = nodes_[node]; !is_lost(entry)) {
        ++staying;
        places += ++sizes[entry.zone] <= 2 ? 1U : 0U;
      }
    return staying >= 5 && (sizes.size() < 3 || places >= 5);
  }

  std::size_t replicas_of(std::size_t shard_index) {
    if (layout_.replicas == placement::all_replicas)
      return members_.size();
    std::size_t count = layout_.replicas;
    if (shard_index == 0 && has_room_for_five())
      count = std::max<std::size_t>(count, 5);
    return std::min(count, members_.size());
  }

  /// The replicas in the zone of `node`, apart from the one on `ignored`.
  int zone_mates(const shard_placement& one, node_id node, node_id ignored) {
    const auto zone = nodes_[node].zone;
    return static_cast<int>(
      std::count_if(one.nodes.begin(), one.nodes.end(), [&](node_id other) {
        return other != ignored && nodes_[other].zone == zone;
      }));
  }

  /// The most replicas that one zone may have of a shard with `count`, which is
  /// no majority. There is no limit if the zones are too few or too small to
  /// keep to it. Absent members count, so a lost zone's replicas wait for it.
  int zone_limit(std::size_t count) {
    std::map<int, std::size_t> sizes;
    std::size_t places = 0;
    for (const auto node : members_)
      if (const auto& entry = nodes_[node]; entry.condition.has_started)
        places += ++sizes[entry.zone] <= count / 2 ? 1U : 0U;
    return count < members_.size() && places >= count
             ? static_cast<int>(count / 2)
             : no_zone_limit;
  }

  int rank_of(node_id node) {
    return static_cast<int>(nodes_[node].condition.rank);
  }

  bool has_majority(const shard_placement& one) {
    std::size_t voters = 0;
    std::size_t running = 0;
    for (const auto node : one.nodes)
      if (node != one.arriving) {
        ++voters;
        running += nodes_[node].condition.is_up ? 1U : 0U;
      }
    return 2 * running > voters;
  }

  bool are_replicas_up() const {
    return std::all_of(nodes_.begin(), nodes_.end(), [](const auto& entry) {
      return entry.second.load == 0
             || (entry.second.condition.is_up && !entry.second.departs);
    });
  }

  bool takes_replicas(node_id node) {
    const auto& condition = nodes_[node].condition;
    return condition.is_up && condition.has_started && !condition.is_drained
           && !condition.has_faulty_disk;
  }

  /// The source of a move votes until its target does.
  bool can_move_on(shard_placement one) {
    if (has_majority(one))
      return true;
    one.nodes.insert(one.nodes.end(), one.retiring.begin(), one.retiring.end());
    return has_majority(one);
  }

  /// The targets of the moves that can make progress.
  std::vector<node_id> busy_nodes() {
    std::vector<node_id> busy;
    for (const auto& one : layout_.shards)
      if (one.arriving != node_id::none && can_move_on(one))
        busy.push_back(one.arriving);
    return busy;
  }

  void add(shard_placement& one, node_id node) {
    one.add(node);
    ++nodes_[node].load;
  }
  void retire(shard_placement& one, node_id node) {
    one.retire(node);
    --nodes_[node].load;
  }

  /// Returns the best of `candidates` for the replica on `from`, or `none`.
  node_id best_target(const shard_placement& one, node_id from,
                      const std::vector<node_id>& candidates,
                      const std::vector<node_id>& busy) {
    const auto cost = [&](node_id node) {
      return std::tuple{zone_mates(one, node, from), rank_of(node),
                        nodes_[node].load, std::ranges::contains(busy, node)};
    };
    auto best = node_id::none;
    for (const auto node : candidates)
      if (!one.wants(node)
          && (best == node_id::none || cost(node) < cost(best)))
        best = node;
    return best;
  }

  std::vector<node_id> targets() {
    auto found = members_;
    std::erase_if(found, [&](node_id node) { return !takes_replicas(node); });
    return found;
  }

  /// Returns the node that should take over the replica on `from`, or `none`.
  node_id replacement(const shard_placement& one, node_id from, int limit) {
    const auto to = best_target(one, from, targets(), busy_nodes());
    return to != node_id::none && zone_mates(one, to, from) < limit
             ? to
             : node_id::none;
  }

  /// Gives each shard `replicas_min` replicas without waiting for moves.
  /// @returns false while the first placement waits for nodes.
  bool provide_minimum() {
    auto& shards = layout_.shards;
    const bool is_small = members_.size() <= placement_limits::replicas_min;
    auto candidates = members_;
    std::erase_if(candidates, [&](node_id node) {
      return !is_small && !nodes_[node].condition.has_started;
    });
    const bool founds =
      !is_small
      && std::all_of(shards.begin(), shards.end(),
                     [](const auto& one) { return one.nodes.size() == 1; });
    if (founds) {
      if (candidates.empty() || is_any_member([](const node_condition& member) {
            return !member.has_started
                   && member.away_for < placement_limits::founding_wait;
          }))
        return false;
      for (auto& one : shards) // `add` takes the founder back where it fits
        retire(one, one.nodes.front());
    }
    for (std::size_t i = 0; i < shards.size(); ++i)
      while (shards[i].nodes.size()
             < (founds ? replicas_of(i) : placement_limits::replicas_min)) {
        const auto node = best_target(shards[i], node_id::none, candidates, {});
        if (node == node_id::none)
          break;
        add(shards[i], node);
      }
    return true;
  }

  /// Turns a move around. The shard's leader then removes the target, if need
  /// be after it has added the source again.
  void abandon_if_failed(shard_placement& one) {
    if (one.arriving == node_id::none)
      return;
    const auto& target = nodes_[one.arriving].condition;
    if (!target.is_leaving && !target.is_drained
        && target.away_for < placement_limits::abandon_after)
      return;
    if (!one.retiring.empty())
      add(one, one.retiring.back());
    retire(one, one.arriving);
  }

  /// Returns the replica that the shard can best do without.
  node_id most_dispensable(const shard_placement& one,
                           int limit = no_zone_limit) {
    const auto score = [&](node_id node) {
      const auto& entry = nodes_[node];
      const int mates = zone_mates(one, node, node);
      return std::make_tuple(mates >= limit, entry.departs,
                             !entry.condition.is_up, mates, rank_of(node),
                             entry.load, node);
    };
    return *std::max_element(
      one.nodes.begin(), one.nodes.end(),
      [&](node_id left, node_id right) { return score(left) < score(right); });
  }

  /// Whether the zone limit makes `smaller` keep a lost replica that cannot be
  /// replaced. The shard is then safer with its running surplus replicas,
  /// unless a leaving node waits to give up one.
  bool needs_surplus(const shard_placement& one, const shard_placement& smaller,
                     int limit) {
    const auto is_leaving = [&](node_id node) {
      return nodes_[node].condition.is_leaving;
    };
    const auto is_stranded = [&](node_id node) {
      return nodes_[node].departs
             && replacement(smaller, node, limit) == node_id::none;
    };
    return limit != no_zone_limit
           && std::none_of(one.nodes.begin(), one.nodes.end(), is_leaving)
           && std::any_of(smaller.nodes.begin(), smaller.nodes.end(),
                          is_stranded);
  }

  void shrink(shard_placement& one, std::size_t count) {
    const int limit = zone_limit(count);
    auto smaller = one;
    while (smaller.nodes.size() > count)
      smaller.retire(most_dispensable(smaller, limit));
    if (!has_majority(smaller) || needs_surplus(one, smaller, limit))
      return;
    for (const auto node : smaller.retiring)
      if (one.wants(node))
        retire(one, node);
  }

  /// Corrects the number of a shard's replicas, or replaces a departing one.
  /// @returns false if that has to wait for another move.
  bool repair(std::size_t shard_index) {
    auto& one = layout_.shards[shard_index];
    const auto count = replicas_of(shard_index);
    const auto worst = most_dispensable(one);
    const bool departs = nodes_[worst].departs;
    if ((one.nodes.size() == count && !departs) || !has_majority(one))
      return true;
    // A move that waits for a node which will not return would never finish.
    if (one.is_moving() && (!departs || nodes_[worst].condition.is_up))
      return false;
    if (one.nodes.size() > count) {
      shrink(one, count);
      return true;
    }
    const auto move = repairing_move(shard_index, count);
    if (!move)
      return true;
    const bool replaces_absent =
      move->from != node_id::none && !nodes_[move->from].condition.is_up;
    return (!one.is_moving() || replaces_absent) && begin(*move, busy_nodes());
  }

  /// Replaces a departing replica, or else adds a missing one. A replica that
  /// has to wait for its zone holds up no other.
  std::optional<replica_move> repairing_move(std::size_t shard_index,
                                             std::size_t count) {
    const auto& one = layout_.shards[shard_index];
    const int limit = zone_limit(count);
    for (auto rest = one; !rest.nodes.empty();) {
      const auto from = most_dispensable(rest);
      if (!nodes_[from].departs)
        break;
      if (const auto to = replacement(one, from, limit); to != node_id::none)
        return replica_move{shard_index, from, to};
      rest.retire(from);
    }
    const auto added = one.nodes.size() < count
                         ? replacement(one, node_id::none, limit)
                         : node_id::none;
    if (added == node_id::none)
      return std::nullopt;
    return replica_move{shard_index, node_id::none, added};
  }

  bool begin(const replica_move& move, const std::vector<node_id>& busy) {
    if (busy.size() >= placement_limits::moves_max
        || std::ranges::contains(busy, move.to))
      return false;
    auto& one = layout_.shards[move.shard_index];
    add(one, move.to);
    if (move.from != node_id::none)
      retire(one, move.from);
    one.arriving = move.to;
    return true;
  }

  /// Returns the move that improves the zones, the ranks or the counts most.
  std::optional<replica_move> best_move(const std::vector<node_id>& busy) {
    std::optional<replica_move> best;
    std::tuple<bool, int, int, bool> best_gain{};
    const auto candidates = targets();
    // Backwards, so that shard 0 with the cluster metadata moves last.
    for (auto i = layout_.shards.size(); i-- > 0;) {
      const auto& one = layout_.shards[i];
      if (one.is_moving())
        continue;
      const int limit = zone_limit(one.nodes.size());
      for (const auto from : one.nodes)
        for (const auto to : candidates) {
          if (one.wants(to) || zone_mates(one, to, from) >= limit)
            continue;
          const int zones =
            zone_mates(one, from, from) - zone_mates(one, to, from);
          const int counts = static_cast<int>(nodes_[from].load)
                             - static_cast<int>(nodes_[to].load);
          const int ranks = rank_of(from) - rank_of(to);
          const std::tuple gain{zones > 0, ranks, counts,
                                !std::ranges::contains(busy, to)};
          // Counts that differ by one would only be swapped.
          if (std::make_tuple(zones, ranks, counts) > std::make_tuple(0, 0, 1)
              && (!best || gain > best_gain)) {
            best = replica_move{i, from, to};
            best_gain = gain;
          }
        }
    }
    return best;
  }

  /// Begins moves in the order of their merit. It never skips one whose target
  /// is busy, because a faster node would take replicas only to pass them on.
  void balance() {
    while (true) {
      const auto busy = busy_nodes();
      const auto move = best_move(busy);
      if (!move || !begin(*move, busy))
        return;
    }
  }

  placement& layout_;
  std::map<node_id, node_entry> nodes_;
  std::vector<node_id> members_; ///< without leaving nodes, ascending
};

} // namespace

placement plan_placement(placement current,
                         const std::vector<node_condition>& nodes,
                         std::chrono::milliseconds replace_after) {
  placement_round{current, nodes, replace_after}.run();
  return current;
}

} // namespace troupe::cluster::members
