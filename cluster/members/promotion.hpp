#pragma once
// The decisions of a forced promotion (ADR 45), without clock, socket or disk.

#include "base/result.hpp"
#include "cluster/members/cluster_view.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/promotion_preview.hpp"
#include "cluster/members/site_copies.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::cluster::members {

/// The metadata record with the name of the promoted node. It exists until
/// every shard has three voters again.
inline constexpr std::string_view promotion_key = "cluster/promotion";

/// What a node knows when it is to be promoted, which may be during its start.
struct promotion_facts {
  cluster_view view{};
  node_list nodes{};
  std::size_t shards = 0; ///< 0: the node has not opened its replicas yet
  bool has_lease = false;
  std::optional<copy_position> position{};
  std::optional<peer_copies> peers{}; ///< nothing: it is too early to tell
  /// The promoted node for which this node has set a copy aside that it keeps.
  links::node_id kept_since = links::node_id::none;
};

/// Returns what a promotion of the node `view.here` would do, or the refusal.
base::result<promotion_preview> check_promotion(const promotion_facts& facts);

bool has_three_voters_everywhere(const cluster_view& view);

/// Whether a node that an earlier recovery left out as lost may stop this node.
/// It may if one of the two clusters was made by a promotion, because the old
/// site may have been recovered while the other one was promoted.
/// @param theirs  its cluster supersedes that of `own`.
bool yields_to_lost_node(const links::hello& own, const links::hello& theirs,
                         const node_list& nodes);

/// Whether a superseded node of `own_site` sets its data aside and joins the
/// cluster `later`, because that was made by a promotion in its site.
bool must_rejoin(std::string_view own_site, const links::cluster_id& later,
                 const node_list& nodes);

} // namespace troupe::cluster::members
