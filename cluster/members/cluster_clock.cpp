#include "cluster/members/cluster_clock.hpp"

#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"

#include <algorithm>

namespace troupe::cluster::members {

void cluster_clock::begin(time_point now, const shard::clock_at_start& own) {
  begun_ = true;
  greatest_ = own.greatest;
  if (known_)
    return; // the others were quicker
  since_ = now;
  then_ = own.resumed();
  decide();
}

void cluster_clock::heard(std::uint32_t from, const telling& x,
                          time_point now) {
  if (known_)
    return;
  if (x.known) {
    known_ = true;
    since_ = now;
    then_ = x.now;
    others_.clear();
    return;
  }
  others_[from] = x;
  decide();
}

void cluster_clock::lost(std::uint32_t peer) {
  others_.erase(peer);
  decide();
}

std::uint32_t cluster_clock::lowest_seen() const {
  return others_.empty() ? self_ : std::min(self_, others_.begin()->first);
}

void cluster_clock::decide() {
  // A lower one that only others see decides, too.
  const bool lowest =
    lowest_seen() == self_
    && std::none_of(others_.begin(), others_.end(),
                    [&](const auto& x) { return x.second.lowest < self_; });
  if (known_ || !begun_ || nodes_ == 0 || !lowest
      || others_.size() + 1 <= nodes_ / 2)
    return;
  known_ = true;
  // Nothing that is stored anywhere may lie in the future.
  then_ = std::max(then_, greatest_);
  for (const auto& [node, x] : others_)
    then_ = std::max(then_, x.greatest);
  others_.clear();
}

std::optional<cluster_clock::telling>
cluster_clock::tells(time_point now) const {
  if (!known_ && (!begun_ || nodes_ == 0))
    return std::nullopt;
  return telling{known_, known_ ? 0 : lowest_seen(), at(now), greatest_};
}

std::int64_t cluster_clock::at(time_point now) const {
  return then_
         + std::chrono::duration_cast<std::chrono::milliseconds>(now - since_)
             .count();
}

std::string encode(const cluster_clock::telling& x) {
  return wire::build<wire::ClusterTime>(0, [&](wire::ClusterTime::Builder out) {
    out.setKnown(x.known);
    out.setLowest(x.lowest);
    out.setNowMs(x.now);
    out.setGreatestMs(x.greatest);
  });
}

cluster_clock::telling decode_telling(std::string_view in) {
  return wire::parse<wire::ClusterTime>(
    {reinterpret_cast<const std::uint8_t*>(in.data()), in.size()},
    "time message", [](wire::ClusterTime::Reader time) {
      return cluster_clock::telling{time.getKnown(), time.getLowest(),
                                    time.getNowMs(), time.getGreatestMs()};
    });
}

} // namespace troupe::cluster::members
