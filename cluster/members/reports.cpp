#include "cluster/members/reports.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

using std::chrono::milliseconds;

/// So long a replica may be behind and its lag is still told exactly.
constexpr std::size_t marks_max = 64;

} // namespace

void reports::take(links::node_id from, node_report&& x, time_point now,
                   std::int64_t wall_ms) {
  for (const auto& one : x.replicas) {
    if (!one.leads)
      continue;
    auto& its = marks_[one.shard];
    // The first time counts at which a leader was there.
    while (!its.empty() && its.back().applied > one.applied)
      its.pop_back();
    if (its.empty() || its.back().applied < one.applied)
      its.push_back({now, one.applied});
    if (its.size() > marks_max)
      its.pop_front();
  }
  const milliseconds ahead{x.wall_ms - wall_ms};
  all_[from] = {std::move(x), now, ahead, false};
}

std::vector<links::node_id> reports::heard_of(time_point now) const {
  std::vector<links::node_id> made;
  for (const auto& [from, x] : all_)
    if (from != here_ && !x.gone && now - x.at < recent)
      made.push_back(from);
  return made;
}

void reports::renew(links::node_id from, time_point now) {
  auto& its = all_[from];
  its.at = now;
  its.gone = false;
}

void reports::forget(links::node_id from) {
  if (const auto found = all_.find(from); found != all_.end())
    found->second.gone = true;
}

void reports::describe(cluster_view& view, time_point now) const {
  std::map<std::uint16_t, cluster_view::shard> shards;
  // Two may believe to lead: the later term is right.
  for (const auto& [from, x] : all_)
    for (const auto& one : x.what.replicas) {
      auto& its = shards[one.shard];
      its.number = one.shard;
      if (one.leads && is_up(x, now) && !x.what.disk.suspended
          && one.term >= its.term) {
        its.leader = from;
        its.term = one.term;
        its.applied = one.applied;
      }
    }
  std::map<std::uint16_t, std::pair<std::size_t, std::size_t>> votes_of;
  for (const auto& [from, x] : all_)
    for (const auto& one : x.what.replicas) {
      auto& its = shards[one.shard];
      cluster_view::replica made;
      made.on = from;
      made.up = is_up(x, now);
      made.votes = one.votes;
      made.applied = one.applied;
      made.follows = made.up && !x.what.disk.suspended
                     && its.leader != links::node_id::none
                     && one.leader == its.leader && one.term == its.term;
      made.behind = its.applied > one.applied ? its.applied - one.applied : 0;
      if (const auto marks = marks_.find(one.shard);
          made.behind != 0 && marks != marks_.end()) {
        const auto& all = marks->second;
        const auto next =
          std::find_if(all.begin(), all.end(),
                       [&](const mark& m) { return m.applied > one.applied; });
        if (next != all.end())
          made.late = std::chrono::duration_cast<milliseconds>(now - next->at);
      }
      auto& [following, of] = votes_of[one.shard];
      following += made.follows && made.votes ? 1 : 0;
      if (from == its.leader)
        of = one.voters;
      its.replicas.push_back(made);
    }
  for (auto& [number, x] : shards) {
    const auto [following, of] = votes_of[number];
    x.majority = x.leader != links::node_id::none && following * 2 > of;
    view.shards.push_back(std::move(x));
  }
  for (auto& x : view.nodes) {
    const auto found = all_.find(x.number);
    x.here = x.number == here_;
    x.silent = milliseconds{-1};
    if (found == all_.end())
      continue;
    x.says = found->second.what;
    x.up = is_up(found->second, now);
    x.clock_ahead = found->second.ahead;
    x.silent = std::chrono::duration_cast<milliseconds>(now - found->second.at);
  }
}

} // namespace troupe::cluster::members
