#include "cluster/members/introduction.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <stdexcept>
#include <utility>

namespace troupe::cluster::members {

namespace {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

/// After the first answer: others may know of later starts of this node.
constexpr auto patience = 1s;

/// One life of this node, in which it does nothing but ask.
class question final : private links::hub_events {
public:
  explicit question(const introduction_options& options) : options_(options) {
    links::hub_options made;
    made.own = options.own;
    made.bind = options.bind;
    made.certificates = options.certificates;
    made.retry_min = made.retry_max = 200ms;
    links::hub_events& events = *this; // a base that is nobody else's
    hub_ = std::make_unique<links::hub>(made, events);
  }
  ~question() {
    hub_->stop();
    for (const auto& node : options_.nodes)
      options_.copies->link_down(node.number);
  }
  question(const question&) = delete;
  question& operator=(const question&) = delete;

  /// The start number that the others have asked for, or 0.
  std::uint64_t next_start() {
    const std::lock_guard lock(mutex_);
    return next_start_;
  }

  /// @returns none: the others know later starts of this node.
  std::optional<introduced> wait() {
    hub_->start();
    const auto peers = peers_at({});
    hub_->set_peers(peers);
    std::unique_lock lock(mutex_);
    const auto founds_from =
      clock::now() + (options_.has_site ? copy_watch::dial_period : 0s);
    std::optional<clock::time_point> answered;
    for (std::string told;;) {
      if (!refusal_.empty())
        throw std::runtime_error{refusal_};
      const auto found = cluster_of_others();
      const auto now = clock::now();
      if (!answered && (found != links::cluster_id{} || next_start_ != 0))
        answered = now;
      // Handshakes that are cut short would make the peers log warnings.
      const bool complete = answered
                            && (answers_.size() == peers.size() * links::lanes
                                || now - *answered >= patience);
      if (complete && next_start_ != 0)
        return std::nullopt;
      if (answered ? complete
                   : heard_.size() == peers.size() && options_.may_begin
                       && unlisted_caller_.empty() && now >= founds_from)
        return result(found);
      if (auto text = whom_it_waits_for(); text != told) {
        told = text;
        options_.waits(std::move(text));
      }
      changed_.wait_for(lock, 100ms);
    }
  }

private:
  introduced result(const links::cluster_id& cluster) const {
    introduced made{cluster, options_.own.incarnation};
    for (const auto& [node, theirs] : heard_)
      made.peers.push_back(theirs);
    return made;
  }

  /// The other nodes, at their addresses in `discovered` if they are there.
  std::vector<links::peer_address>
  peers_at(const std::vector<known_node>& discovered) const {
    std::vector<links::peer_address> peers;
    for (const auto& x : options_.nodes)
      if (x.number != options_.own.node)
        peers.push_back({x.number, as_listed_in(discovered, x).address});
    return peers;
  }

  links::cluster_id cluster_of_others() const {
    const links::hello* found = nullptr;
    for (const auto& [node, x] : heard_) {
      // A lost node may not have learned of a recovery yet.
      if (found != nullptr && links::supersedes(found->cluster, x.cluster))
        continue;
      if (found != nullptr && links::beginning_of(x.cluster) != 0
          && x.cluster != found->cluster
          && !links::supersedes(x.cluster, found->cluster))
        throw std::runtime_error(
          links::who(*found) + " and " + links::who(x)
          + " hold the data of two different clusters, so this node cannot "
            "tell which one to join. If both clusters are to go on, as with a "
            "restore drill, list only the nodes of one in cluster.nodes. "
            "Otherwise decide which data to keep, and start the "
            "other node with an empty data directory");
      if (links::beginning_of(x.cluster) != 0)
        found = &x;
    }
    return found == nullptr ? links::cluster_id{} : found->cluster;
  }

  std::string whom_it_waits_for() const {
    if (options_.may_begin && !unlisted_caller_.empty())
      return "this node founds no new cluster, because node " + unlisted_caller_
             + " has data and expects it to return: add the nodes of both "
               "sites to cluster.nodes, and restart this node";
    std::string has;
    std::string missing;
    for (const auto& x : options_.nodes) {
      if (x.number == options_.own.node)
        continue;
      const bool there = heard_.contains(x.number);
      auto& to = there ? has : missing;
      to += (to.empty() ? "" : ", ") + x.name;
      if (const auto why = unreached_.find(x.number);
          !there && why != unreached_.end())
        to += " (" + why->second + ')';
    }
    if (options_.own.is_edge && !missing.empty())
      return "this edge node waits until a storing node admits it: " + missing;
    if (missing.empty() && options_.abandoned)
      return "no node of the promoted site has data";
    if (missing.empty())
      return "no node has data yet: waiting for " + options_.nodes.front().name
             + " to bootstrap the cluster";
    return "this node has no data and is looking for its cluster, or for all "
           "nodes of a new one: connected to "
           + (has.empty() ? "no other node" : has) + "; cannot reach "
           + missing;
  }

  std::optional<links::ending> admit(const links::hello& own,
                                     const links::hello& theirs) override {
    if (theirs.is_edge)
      return own.is_edge ? links::edge_meets_edge(own, theirs)
                         : links::not_ready(own, theirs);
    options_.copies->heard(theirs.node, theirs.copy_entries);
    if (options_.abandoned && links::has_data(theirs)
        && !links::supersedes(theirs.cluster, *options_.abandoned))
      return links::not_ready(own, theirs);
    const bool known = std::any_of(
      options_.nodes.begin(), options_.nodes.end(), [&](const known_node& x) {
        return x.number == theirs.node && x.name == theirs.node_name;
      });
    if (known)
      return std::nullopt;
    // The other site has the data as a standby site or after a switchover too.
    if ((options_.has_site && links::has_data(theirs))
        || links::promoted_node_of(theirs.cluster) != links::node_id::none) {
      const std::lock_guard lock(mutex_);
      unlisted_caller_ = theirs.node_name;
    }
    if (!links::has_data(theirs))
      return links::not_a_member(own, theirs);
    return links::ending{links::cause::not_a_member,
                         links::who(own) + " has no data, and does not know "
                           + links::who(theirs)
                           + ": list the cluster's nodes in cluster.nodes of "
                           + links::who(own) + ", and restart that node"};
  }
  void on_up(links::lane x, const links::hello& theirs) override {
    const std::lock_guard lock(mutex_);
    heard_[theirs.node] = theirs;
    options_.copies->link_up(theirs.node);
    answers_.emplace(theirs.node, x);
    changed_.notify_all();
  }
  void on_down(links::node_id peer, links::lane x,
               const links::ending& why) override {
    options_.copies->link_down(peer);
    heed(peer, x, why);
  }
  void on_unreachable(links::node_id peer, links::lane x,
                      const links::ending& why) override {
    if (options_.find_nodes)
      hub_->set_peers(peers_at(options_.find_nodes()));
    heed(peer, x, why);
  }
  /// What a node has said counts while it is there.
  void heed(links::node_id peer, links::lane x, const links::ending& why) {
    const std::lock_guard lock(mutex_);
    if (why.why == links::cause::edge_refused && why.by_peer)
      refusal_ = why.text;
    if (why.by_peer && why.why == links::cause::start_taken)
      next_start_ =
        std::max({next_start_, why.next_start, options_.own.incarnation + 1});
    if (why.why == links::cause::start_taken
        || why.why == links::cause::not_ready)
      answers_.emplace(peer, x);
    else if (!heard_.contains(peer) || !links::has_data(heard_.at(peer)))
      answers_.erase({peer, x});
    // A taken start number is no obstacle: the next attempt has another one.
    if (why.why == links::cause::start_taken)
      unreached_.erase(peer);
    else
      unreached_[peer] = why.text;
    if (const auto at = heard_.find(peer);
        at != heard_.end() && links::beginning_of(at->second.cluster) == 0)
      heard_.erase(at);
    changed_.notify_all();
  }
  bool on_message(links::node_id /*peer*/, links::lane /*x*/,
                  std::uint16_t /*channel*/,
                  const base::shared_bytes& /*bytes*/) override {
    return true; // for a member
  }
  void on_full(links::node_id /*peer*/, bool /*full*/) override {}
  void log(links::severity how, std::string_view line) override {
    if (how == links::severity::warning)
      options_.log(how, line);
  }

  const introduction_options& options_;
  std::unique_ptr<links::hub> hub_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<links::node_id, links::hello> heard_;    ///< guarded by mutex_
  std::map<links::node_id, std::string> unreached_; ///< why; likewise
  /// The channels on which a peer has judged this start number; likewise.
  std::set<std::pair<links::node_id, links::lane>> answers_;
  std::uint64_t next_start_ = 0; ///< likewise
  std::string refusal_;          ///< of this edge node, for good; likewise
  /// An unlisted node of another site that has dialed this one; likewise.
  std::string unlisted_caller_;
};

} // namespace

introduced introduce(introduction_options options) {
  options.own.incarnation = std::max<std::uint64_t>(options.own.incarnation, 1);
  while (true) {
    if (options.uses_start)
      options.uses_start(options.own.incarnation);
    question x{options};
    if (const auto found = x.wait())
      return *found;
    options.own.incarnation = x.next_start();
  }
}

} // namespace troupe::cluster::members
