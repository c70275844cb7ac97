// The part of `hub_core` that dials.

#include "cluster/links/hub_core.hpp"
#include "cluster/links/refusals.hpp"

#include <algorithm>

namespace troupe::cluster::links {

namespace asio = boost::asio;
using namespace std::chrono_literals;

hub_core::peer_state& hub_core::peer(node_id node) {
  return peers_.try_emplace(node, io_, node).first->second;
}

void hub_core::set_peers(const std::vector<peer_address>& peers) {
  if (stopping_)
    return;
  for (auto& [node, its] : peers_)
    if (its.listed
        && std::none_of(
          peers.begin(), peers.end(),
          [known = its.node](const auto& one) { return one.node == known; }))
      forget(its);
  for (const auto& one : peers) {
    if (one.node == options_.own.node || one.node == node_id::none)
      continue; // a list of all members will do
    auto& its = peer(one.node);
    if (!its.listed && its.rules.incarnation() < one.incarnation)
      its.rules = pairing{one.incarnation};
    its.listed = true;
    its.lost = one.lost;
    if (std::exchange(its.address, one.address) == one.address)
      continue;
    for (const auto x : {lane::consensus, lane::bulk}) {
      auto& at = its.at(x);
      if (at.dialing)
        std::exchange(at.dialing, nullptr)->cancel();
      at.failures = 0;
      plan(its, x, 0ms);
    }
  }
}

void hub_core::forget(peer_state& gone) {
  gone.listed = false;
  gone.address.clear();
  auto theirs = options_.own;
  theirs.node = gone.node;
  theirs.node_name = gone.name;
  const auto why = removed(options_.own, theirs);
  for (auto& at : gone.of) {
    at.retry.cancel();
    if (at.dialing)
      std::exchange(at.dialing, nullptr)->cancel();
  }
  std::vector<std::shared_ptr<connection>> all;
  for (const auto& [x, its] : connections_)
    if (its.node == gone.node)
      all.push_back(its.its);
  for (const auto& x : all)
    x->end(why.why, why.text);
}

void hub_core::close(node_id node, const std::vector<pairing::place>& places) {
  for (const auto& place : places) {
    std::shared_ptr<connection> found;
    for (const auto& [x, its] : connections_)
      if (its.node == node && its.place == place)
        found = its.its;
    if (found)
      found->end(cause::closed, "a newer connection replaces it");
  }
}

// ---- dialing ----------------------------------------------------------------

std::chrono::milliseconds hub_core::pause_after(unsigned failures,
                                                bool refused) {
  const auto most = options_.retry_max;
  const auto doubled = options_.retry_min * (1L << std::min(failures, 16U));
  const auto whole =
    refused ? most : std::min<std::chrono::milliseconds>(most, doubled);
  // Nodes that lost each other at one moment do not all come back at one.
  std::uniform_int_distribution<std::int64_t> some(whole.count() / 2,
                                                   whole.count());
  return std::chrono::milliseconds{some(random_)};
}

void hub_core::plan(peer_state& to, lane x, std::chrono::milliseconds pause) {
  if (stopping_ || to.address.empty())
    return;
  auto& timer = to.at(x).retry;
  timer.expires_after(pause);
  timer.async_wait(
    turns_.wait([this, &to, x](boost::system::error_code cancelled) {
      if (!cancelled)
        dial(to, x);
    }));
}

void hub_core::dial(peer_state& to, lane x) {
  auto& at = to.at(x);
  // Each of these plans another attempt when it ends.
  if (stopping_ || to.address.empty() || at.up || at.dialing || at.in_handshake
      || to.rules.has(x))
    return;
  at.dialing = dialer::start(io_, to.address, options_.connect_timeout,
                             turns_.wait([this, &to, x](dialed result) {
                               auto& its = to.at(x);
                               its.dialing.reset();
                               if (!result.socket)
                                 return failed(to, x, result.why);
                               if (its.up)
                                 return; // the peer was faster
                               connection_options how;
                               how.own = options_.own;
                               how.own.lane = x;
                               how.role = link_end::role::dials;
                               how.expected = to.node;
                               how.limits = options_.limits;
                               const auto place = to.rules.begin(how.own);
                               auto& made =
                                 begin(std::move(*result.socket), how);
                               made.place = place;
                               its.in_handshake = true;
                               std::shared_ptr { made.its } -> start();
                             }));
}

void hub_core::failed(peer_state& to, lane x, const ending& why) {
  auto& at = to.at(x);
  if (why.why == cause::duplicate || stopping_)
    return plan(to, x, pause_after(at.failures, false));
  at.status.last_end = why;
  ++at.status.failures;
  const auto pause = pause_after(at.failures++, is_refusal(why.why));
  if (!to.lost)
    log(to.node, why,
        "node " + to_string(to.node) + " is not connected: " + why.text);
  plan(to, x, pause);
  events_.on_unreachable(to.node, x, why);
}

} // namespace troupe::cluster::links
