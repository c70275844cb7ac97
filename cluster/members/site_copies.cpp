#include "cluster/members/site_copies.hpp"

namespace troupe::cluster::members {

void copy_watch::heard(links::node_id node, std::uint64_t entries) {
  const std::lock_guard lock(mutex_);
  auto& known = peers_[node];
  known.entries = entries;
  known.heard_at = clock::now();
}

void copy_watch::link_up(links::node_id node) {
  const std::lock_guard lock(mutex_);
  peers_[node].is_linked = true;
}

void copy_watch::link_down(links::node_id node) {
  const std::lock_guard lock(mutex_);
  // The peer may only be restarting, so it counts a little longer.
  if (const auto found = peers_.find(node);
      found != peers_.end() && found->second.is_linked)
    found->second = {found->second.entries, clock::now(), false};
}

std::optional<peer_copies> copy_watch::running() const {
  const auto now = clock::now();
  if (now - began_at_ < dial_period)
    return std::nullopt;
  peer_copies copies;
  const std::lock_guard lock(mutex_);
  for (const auto& [node, known] : peers_)
    if (known.is_linked || now - known.heard_at < 2 * dial_period)
      copies.emplace(node, known.entries);
  return copies;
}

} // namespace troupe::cluster::members
