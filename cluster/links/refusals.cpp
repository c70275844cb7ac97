#include "cluster/links/refusals.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/links/setting_list.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>

namespace troupe::cluster::links {

namespace {

std::string cluster_of(const hello& x) {
  return "cluster \"" + protocol::printable(x.cluster_name) + "\" ("
         + to_string(x.cluster) + ')';
}

std::string versions_of(const hello& x) {
  const auto lowest = std::to_string(x.versions.lowest);
  const auto highest = std::to_string(x.versions.highest);
  return lowest == highest ? "version " + lowest
                           : "versions " + lowest + " to " + highest;
}

constexpr const char* upgrade_in_steps =
  "upgrade one release at a time, and run troupe ctl cluster finalize after "
  "each; or stop all nodes, and start them with the newer program";

/// A node cannot tell whether its peer is a drill, or which one is production.
constexpr const char* separate_or_join =
  ". If both clusters are to go on, as with a restore drill, delete nothing: "
  "correct the address with which one connects to the other (cluster.nodes or "
  "cluster.discovery). Only a node whose data is no longer needed may join the "
  "other cluster, with an empty data directory";

ending without_common_version(const hello& own, const hello& theirs) {
  return {cause::no_common_version,
          who(theirs) + " speaks " + versions_of(theirs)
            + " of the cluster protocol, " + who(own) + ' ' + versions_of(own)
            + ": " + upgrade_in_steps};
}

ending own_number(const hello& own, const hello& theirs) {
  if (own.instance == theirs.instance)
    return {cause::own_number,
            who(own) + " connected to itself: correct the address of its peer"};
  return {cause::own_number,
          "two processes claim to be node " + to_string(own.node)
            + ", with the names \"" + protocol::printable(own.node_name)
            + "\" and \"" + protocol::printable(theirs.node_name)
            + "\"; was a data directory copied? Stop one of them, and let it "
              "join with an empty data directory"};
}

} // namespace

std::optional<ending> compare(const hello& own, const hello& theirs,
                              node_id expected) {
  if (supersedes(own.cluster, theirs.cluster))
    return superseded(theirs);
  if (supersedes(theirs.cluster, own.cluster))
    return superseded(own);
  if (!are_one(own, theirs)) {
    auto a = own.cluster;
    auto b = theirs.cluster;
    set_beginning(a, 0);
    set_beginning(b, 0);
    if (a == b)
      return ending{cause::other_cluster,
                    who(theirs) + " and " + who(own)
                      + " hold the data of two different clusters"
                      + separate_or_join};
    return ending{cause::other_cluster,
                  who(theirs) + " belongs to " + cluster_of(theirs) + ", "
                    + who(own) + " to " + cluster_of(own) + separate_or_join};
  }
  if (!common_version(own, theirs))
    return without_common_version(own, theirs);
  if (own.node == theirs.node)
    return own_number(own, theirs);
  if (expected != node_id::none && theirs.node != expected)
    return ending{cause::other_node,
                  who(own) + " connected to the address of node "
                    + to_string(expected) + " and reached " + who(theirs)
                    + ": correct the address of node " + to_string(expected)};
  if (theirs.lane != own.lane)
    return ending{cause::malformed,
                  who(theirs) + " answers on the channel "
                    + std::string{name_of(theirs.lane)} + " what " + who(own)
                    + " sent on the channel " + std::string{name_of(own.lane)}};
  if (const auto differences = describe_differences(
        {who(own), own.settings}, {who(theirs), theirs.settings});
      !differences.empty())
    return ending{cause::other_settings,
                  "settings differ that must be equal on all nodes: "
                    + differences
                    + ". Give the node the values of the other nodes, and "
                      "restart it"};
  return std::nullopt;
}

std::optional<ending> check_version(const hello& own, const hello& theirs,
                                    base::cluster_version version,
                                    bool is_known) {
  const bool is_old = theirs.versions.highest < version;
  if (!is_old && (!is_known || theirs.versions.lowest <= version))
    return std::nullopt;
  return ending{cause::no_common_version,
                who(theirs) + " speaks " + versions_of(theirs)
                  + " of the cluster protocol, but the cluster has version "
                  + std::to_string(version) + ", says " + who(own) + ": "
                  + (is_old ? "a finalized upgrade cannot be rolled back, so "
                              "upgrade that node, or remove its setting "
                              "cluster.max_version"
                            : upgrade_in_steps)};
}

ending earlier_program(const hello& own, const hello& theirs) {
  return {cause::no_common_version,
          who(theirs) + " runs an earlier program than " + who(own)
            + ", whose data is from before cluster version "
            + std::to_string(own.versions.lowest) + ": " + upgrade_in_steps};
}

ending not_a_member(const hello& own, const hello& theirs) {
  return {cause::not_a_member,
          who(theirs) + " is not a member of " + cluster_of(own) + ", says "
            + who(own)
            + ": let it join first, with troupe ctl cluster "
              "join"};
}

ending removed(const hello& own, const hello& theirs) {
  return {cause::removed,
          who(theirs) + " was removed from " + cluster_of(own) + ", says "
            + who(own)
            + ": stop it; it can join again with an empty data directory, "
              "after troupe ctl cluster join"};
}

ending edge_meets_edge(const hello& own, const hello& theirs) {
  return {cause::edge_refused,
          who(theirs) + " and " + who(own)
            + " are both edge nodes, which store nothing and cannot form a "
              "cluster: cluster.nodes and cluster.discovery must name storing "
              "nodes only"};
}

ending start_taken(const hello& own, const hello& theirs, std::uint64_t next) {
  return {cause::start_taken,
          who(own) + " knows earlier starts of " + who(theirs)
            + ", which continues with start number " + std::to_string(next),
          false, next};
}

ending not_ready(const hello& own, const hello& theirs) {
  return {cause::not_ready, who(own) + " admits " + who(theirs)
                              + " once a majority of the nodes with data runs"};
}

ending superseded(const hello& old) {
  return {cause::superseded,
          who(old)
            + " has data from before troupe ctl cluster recover or site "
              "promote was run on another node: stop it, move its data "
              "directory away, and let it join the recovered cluster with an "
              "empty one"};
}

ending wrong_certificate(const hello& own, const hello& theirs,
                         const std::vector<std::string>& names) {
  std::string all;
  for (const auto& name : names)
    all += (all.empty() ? "\"" : "\", \"") + protocol::printable(name);
  return {cause::wrong_certificate,
          who(theirs) + " presented " + who(own) + " a certificate for "
            + (all.empty() ? "no name" : all + '"')
            + ": give the node a certificate with its own name among the DNS "
              "names of the subjectAltName"};
}

ending older_incarnation(const hello& own, const hello& theirs,
                         std::uint64_t seen) {
  return {cause::older_incarnation,
          who(theirs) + " reports the start number "
            + std::to_string(theirs.incarnation) + ", and " + who(own)
            + " has seen number " + std::to_string(seen)
            + "; does it run twice, or with an old copy of its data directory? "
              "Stop it, and let it join with an empty data directory"};
}

ending clone(const hello& own, const hello& theirs) {
  return {cause::clone,
          who(own) + " knows two processes that claim to be " + who(theirs)
            + ", both at start number " + std::to_string(theirs.incarnation)
            + "; was a data directory copied? Stop one of them, and let it "
              "join with an empty data directory"};
}

} // namespace troupe::cluster::links
