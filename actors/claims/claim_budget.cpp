#include "actors/claims/claim_budget.hpp"

#include "shard/shares.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

constexpr std::size_t open_claims = 128;
constexpr std::chrono::milliseconds quick_commit_base{1};
/// Each such time in a commit's base beyond a quick one adds `open_claims`.
constexpr std::chrono::milliseconds base_per_open_claims{2};
constexpr std::size_t open_claims_factor_max = 16;
constexpr std::size_t claim_share_min = 16;
/// Any number of idle nodes may begin at once.
constexpr std::size_t idle_claim_share = 32;
/// So many claims in one entry make a node busy for a while.
constexpr std::size_t busy_from_claims = claim_share_min / 2;
constexpr std::chrono::seconds busy_claims_duration{1};
/// A base has forgotten the commits of a storm after this time.
constexpr std::chrono::seconds base_recovery{30};

} // namespace

void claim_budget::note_claim(std::uint32_t node, shard::log_index index,
                              shard::time_point now) {
  auto& its = nodes_[node];
  if (std::exchange(its.index, index) != index)
    its.claims = 0;
  if (++its.claims != busy_from_claims)
    return;
  busy_nodes_ += std::exchange(its.is_busy, true) ? 0 : 1;
  its.busy_at = now;
  quiet_at_ = now + base_recovery;
}

void claim_budget::review(std::size_t shards, std::chrono::nanoseconds base,
                          shard::time_point now) {
  std::erase_if(nodes_, [now](const auto& node) {
    return !node.second.is_busy
           || now - node.second.busy_at >= busy_claims_duration;
  });
  busy_nodes_ = nodes_.size();
  // Otherwise larger entries would raise the base, and that the budget again.
  base_ = now >= quiet_at_ || base_.count() == 0 ? base : std::min(base_, base);
  const auto claims = shard::link_share(open_claims, shards);
  const auto slow_by = std::max(base_ - quick_commit_base, {});
  total_ =
    std::min<std::size_t>(claims + claims * slow_by / base_per_open_claims,
                          open_claims_factor_max * claims);
}

std::uint16_t claim_budget::share_of(std::uint32_t node) const {
  const auto found = nodes_.find(node);
  const auto share = found != nodes_.end() && found->second.is_busy
                       ? total_ / busy_nodes_
                       : idle_claim_share;
  return static_cast<std::uint16_t>(std::max(share, claim_share_min));
}

} // namespace troupe::actors
