#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of `[cluster]`.
namespace troupe::config {

template <>
inline constexpr std::string_view about<cluster> =
  "A cluster is several nodes that act as one broker. Each shard has replicas "
  "on several nodes, and a message is acknowledged once a quorum (a majority) "
  "of its shard's replicas has it. Acknowledged messages survive the loss of "
  "any minority of the replicas.";

template <>
inline const auto fields<cluster> = field_list{
  field{&cluster::enable, "enable", reload::cold,
        "Whether this node is a member of a cluster."},
  field{&cluster::name,
        "name",
        {1, 64, "characters"},
        reload::cold,
        "Name of the cluster, equal on all nodes. It cannot be changed later. "
        "Letters, digits and . _ @ -"},
  field{
    &cluster::role, "role", reload::cold,
    "A `storage` node serves clients and stores shards. An `edge` node only "
    "serves clients: it is not listed in cluster.nodes, enters the cluster "
    "by itself, and counts in no quorum. A data directory keeps its role."},
  field{&cluster::node,
        "number",
        {0, 4'095},
        reload::cold,
        "Number of this node in cluster.nodes. With 0 the node finds its "
        "number by node.name, so that all nodes can use the same file. An edge "
        "node is not in cluster.nodes; with 0 it takes 1001 plus the number "
        "that ends its name."},
  field{
    &cluster::nodes, "nodes", reload::cold,
    "The initial storing nodes, including this node unless it is an edge node. "
    "Each has a number, its node.name and its address, such as `\"1 a "
    "192.0.2.1:7883\"`. The first "
    "node founds the cluster, with its existing data if it has any, and the "
    "others join. After that the cluster keeps its own member list (`troupe "
    "ctl cluster join`), and this list says which nodes to contact first, "
    "and at which addresses this node connects to them. A storing node writes "
    "the "
    "address of its own entry into the member list."},
  field{
    &cluster::discovery,
    "discovery",
    {0, 253, "characters"},
    reload::cold,
    "An alternative to `nodes`: a DNS name with an SRV record for each node, "
    "such as `_cluster._tcp.troupe`, or a domain with the nodes as hosts, such "
    "as `troupe` for `troupe-0.troupe`, which then use the port of `bind`. The "
    "first label of a host is its node.name and must end with a number: "
    "`troupe-0` is node 1 and founds the cluster, and `troupe-1` is node 2."},
  field{&cluster::discovery_nodes,
        "discovery_nodes",
        {1, 4'095},
        reload::cold,
        "How many nodes DNS must list before a node starts for the first time. "
        "It must be equal on all nodes."},
  field{
    &cluster::discovery_server,
    "discovery_server",
    {0, 64, "characters"},
    reload::cold,
    "IPv4 address and port of the DNS server for cluster.discovery, such as "
    "`127.0.0.1:8600`. The system's resolvers are used if this is empty."},
  field{&cluster::auto_join, "auto_join", reload::cold,
        "Whether this node lets a storing node join without `troupe ctl "
        "cluster join`. The new node needs an SRV record in cluster.discovery, "
        "a valid certificate and an empty data directory."},
  field{&cluster::bind, "bind", reload::cold,
        "Address and port on which this node accepts connections from other "
        "nodes."},
  field{&cluster::cacertfile,
        "cacertfile",
        {0, 4'096, "bytes"},
        reload::cold,
        "PEM file with the certificate authority (CA) that signs the nodes' "
        "certificates. It may have several CAs, for example while one "
        "replaces another. A reload reads the file again, and closes the links "
        "of nodes whose CA is no longer in it."},
  field{&cluster::crlfile,
        "crlfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file with a certificate revocation list (CRL) of each CA in "
        "cluster.cacertfile. Nodes with a revoked certificate are refused, and "
        "a reload closes their links. A list that has expired still applies."},
  field{&cluster::certfile,
        "certfile",
        {0, 4'096, "bytes"},
        reload::cold,
        "PEM file with this node's certificate, which must be valid for server "
        "and client use and for the DNS name node.name. `troupe certs DIR "
        "--node NAME` creates one. A reload reads a renewed file."},
  field{&cluster::keyfile,
        "keyfile",
        {0, 4'096, "bytes"},
        reload::cold,
        "PEM file with the private key of cluster.certfile."},
  secret(field{&cluster::password,
               "password",
               {0, 1'024, "bytes"},
               reload::cold,
               "Password of the key, if it is encrypted."}),
  field{&cluster::zone,
        "zone",
        {0, 64, "characters"},
        reload::cold,
        "The availability zone, room or rack of this node. The replicas of a "
        "shard are placed in different zones, so that a cluster in three zones "
        "survives the loss of one. Letters, digits and . _ @ -"},
  field{&cluster::replicas,
        "replicas",
        {0, 7},
        reload::cold,
        "How many replicas each shard of a new cluster has: 3, 5 or 7, or 0 "
        "for one on every storing node. Three tolerate one failure, and five "
        "tolerate two. Only the founding node reads it; `troupe ctl cluster "
        "replicas` changes the number later."},
  field{&cluster::move_rate,
        "move_rate",
        {64_KB, 16'384_MB},
        reload::hot,
        "How many bytes per second this node sends of a shard whose replica "
        "moves to another node. A node receives one replica at a time, and at "
        "most three move at once."},
  field{&cluster::replace_after,
        "replace_after",
        {0ms, 720h},
        reload::hot,
        "The replicas of a node that is away for this long are created anew on "
        "other nodes, unless the node was drained or one of three zones would "
        "get a majority. With 0, that happens only when the node is removed. "
        "The value of the node that leads shard 0 counts."},
  field{&cluster::site,
        "site",
        {0, 64, "characters"},
        reload::cold,
        "The site of this node, such as its city. The founding node's site is "
        "active at first. Nodes of another site are a standby: they copy the "
        "data and serve no clients. Letters, digits and . _ @ -"},
  field{&cluster::standby_replicas,
        "standby_replicas",
        {1, 3},
        reload::hot,
        "How many storing nodes of the standby site each copy every shard. A "
        "planned switchover needs three."},
  field{&cluster::standby_max_lag,
        "standby_max_lag",
        {2s, 24h},
        reload::hot,
        "The alarm `site_lagging` is raised when the recovery point of the "
        "standby site is older than this."},
  field{&cluster::standby_log,
        "standby_log",
        {1_MB, 1'048'576_MB},
        reload::hot,
        "How much log a node of the active site keeps for standby nodes that "
        "are behind, unless its disk space is low. A standby node that has "
        "missed more receives snapshots."},
  field{
    &cluster::switch_will_hold,
    "switch_will_hold",
    {0ms, 12h},
    reload::hot,
    "How long the Will of a client is held back when a switchover or a "
    "repair disconnects it. The Will is published only if the client has not "
    "connected again by then. A longer `drain_will_hold` applies instead."},
  field{&cluster::drain_rate,
        "drain_rate",
        {1, 1'000'000},
        reload::hot,
        "How many clients a drain or rebalance disconnects per second and "
        "node, unless the command names a rate."},
  field{&cluster::drain_wait,
        "drain_wait",
        {0ms, 10min},
        reload::hot,
        "How long a drain or rebalance waits before it disconnects the first "
        "client. Load balancers must notice within this time that /ready "
        "answers 404."},
  field{&cluster::drain_will_hold,
        "drain_will_hold",
        {0ms, 12h},
        reload::hot,
        "How long the Will of a client is held back when a drain or rebalance "
        "disconnects it. The Will is published only if the client has not "
        "connected again by then. With 0s, Wills are published as the MQTT "
        "standard requires."},
  field{&cluster::order_wait,
        "order_wait",
        {0ms, 10s},
        reload::cold,
        "With several shards, an acknowledgement waits until the nodes of QoS "
        "1 and 2 subscribers have the message, unless this is 0. Nobody waits "
        "for a node that takes longer than this, or than 250ms if that is "
        "more. For one that takes a tenth as long, messages take the log."},
  field{&cluster::max_version,
        "max_version",
        {0, 65'535},
        reload::cold,
        "The highest cluster version that this node offers; 0 is the newest "
        "one of the program. A single node and a new cluster take this version "
        "at once, so set it to the previous version if you may want to go "
        "back to the previous program."},
  field{&cluster::verify_interval,
        "verify_interval",
        {0ms, 720h},
        reload::hot,
        "How often the replicas of each shard compare checksums of their data, "
        "as with `troupe ctl cluster verify`. Each node then reads all its "
        "data once. With 0, they compare only on request."},
  field{&cluster::election_timeout,
        "election_timeout",
        {200ms, 1min},
        reload::cold,
        "How long a leader may be silent before another one is elected. The "
        "actual timeout is random, up to twice this value. It must be longer "
        "than a slow disk write."},
  field{&cluster::slow_disk_threshold,
        "slow_disk_threshold",
        {0ms, 1min},
        reload::cold,
        "A node whose log writes take longer than this for three seconds "
        "raises the alarm `node_disk_slow` and transfers its leadership to "
        "nodes with faster disks. It leads again after ten seconds of faster "
        "writes. Round trips between nodes may take half as long, or else "
        "raise `node_slow`. With 0, neither is detected."},
  field{&cluster::node_timeout,
        "node_timeout",
        {1s, 10min},
        reload::cold,
        "A node that cannot reach a quorum for this long disconnects its "
        "clients. A node that is silent for longer is declared dead: its "
        "clients count as disconnected, their Wills are published, and the "
        "node restarts itself when it returns. The value must be equal on all "
        "nodes and at least eight times election_timeout."}};

} // namespace troupe::config
