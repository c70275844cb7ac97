// Encodes and decodes the `node_report` of reports.hpp and the `heartbeat` of
// reachability.hpp.

#include "cluster/members/peer.capnp.h"
#include "cluster/members/peer_wire.hpp"
#include "cluster/members/reachability.hpp"
#include "cluster/members/reports.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

void write_nodes(capnp::List<std::uint64_t>::Builder out,
                 const std::vector<links::node_id>& nodes) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, static_cast<std::uint64_t>(nodes[i]));
}

std::vector<links::node_id> read_nodes(capnp::List<std::uint64_t>::Reader in) {
  std::vector<links::node_id> nodes;
  nodes.reserve(in.size());
  for (const auto node : in)
    nodes.push_back(links::node_id{node});
  return nodes;
}

void write_replica(wire::ReplicaStatus::Builder out,
                   const replica_figures& replica) {
  out.setShard(replica.shard);
  out.setLeads(replica.leads);
  out.setVotes(replica.votes);
  out.setVoters(replica.voters);
  out.setLeader(static_cast<std::uint64_t>(replica.leader));
  out.setTerm(replica.term);
  out.setApplied(replica.applied);
  out.setSnapshotBytes(replica.snapshot_bytes);
}

replica_figures read_replica(wire::ReplicaStatus::Reader in) {
  replica_figures replica;
  replica.shard = in.getShard();
  replica.leads = in.getLeads();
  replica.votes = in.getVotes();
  replica.voters = in.getVoters();
  replica.leader = links::node_id{in.getLeader()};
  replica.term = in.getTerm();
  replica.applied = in.getApplied();
  replica.snapshot_bytes = in.getSnapshotBytes();
  return replica;
}

void write_disk(wire::DiskStatus::Builder out, const disk_report& disk) {
  out.setState(static_cast<wire::DiskStatus::State>(disk.state));
  out.setSuspended(disk.suspended);
  out.setWithdrawn(disk.withdrawn);
  out.setWriteLatencyUs(disk.write_latency.count());
  out.setFreeBytes(disk.free_bytes);
  out.setDirectory(wire::as_text(disk.directory));
}

disk_report read_disk(wire::DiskStatus::Reader in) {
  disk_report disk;
  disk.state = static_cast<disk_state>(
    std::min(in.getState(), wire::DiskStatus::State::FAILED));
  disk.suspended = in.getSuspended();
  disk.withdrawn = in.getWithdrawn();
  disk.write_latency = std::chrono::microseconds{in.getWriteLatencyUs()};
  disk.free_bytes = in.getFreeBytes();
  disk.directory = wire::view_of(in.getDirectory());
  return disk;
}

void write_report(wire::NodeReport::Builder out, const node_report& report) {
  out.setVersion(wire::as_text(report.version));
  out.setStartedMs(report.started_ms);
  out.setWallMs(report.wall_ms);
  out.setDraining(report.draining);
  out.setCopyEntries(report.copy_entries);
  out.setIsPromoting(report.is_promoting);
  out.setCpuPercent(report.cpu_percent);
  auto statuses =
    out.initReplicas(static_cast<unsigned>(report.replicas.size()));
  for (unsigned i = 0; i < statuses.size(); ++i)
    write_replica(statuses[i], report.replicas[i]);
  write_nodes(out.initHears(static_cast<unsigned>(report.hears.size())),
              report.hears);
  out.setSettings(wire::as_text(report.settings));
  write_disk(out.initDisk(), report.disk);
  if (const auto late = static_cast<unsigned>(report.late_peers.size()))
    write_nodes(out.initLatePeers(late), report.late_peers);
  if (const auto unlinked = static_cast<unsigned>(report.unlinked_peers.size()))
    write_nodes(out.initUnlinkedPeers(unlinked), report.unlinked_peers);
  if (report.recovery_lag)
    out.setRecoveryLagMs(report.recovery_lag->count());
}

node_report read_report(wire::NodeReport::Reader in) {
  node_report report;
  report.version = wire::view_of(in.getVersion());
  report.started_ms = in.getStartedMs();
  report.wall_ms = in.getWallMs();
  report.draining = in.getDraining();
  report.copy_entries = in.getCopyEntries();
  report.is_promoting = in.getIsPromoting();
  report.cpu_percent = in.getCpuPercent();
  for (const auto replica : in.getReplicas())
    report.replicas.push_back(read_replica(replica));
  report.hears = read_nodes(in.getHears());
  report.settings = wire::view_of(in.getSettings());
  report.disk = read_disk(in.getDisk());
  report.late_peers = read_nodes(in.getLatePeers());
  report.unlinked_peers = read_nodes(in.getUnlinkedPeers());
  // The limit keeps sums from overflowing.
  if (const std::int64_t lag_ms = in.getRecoveryLagMs(); lag_ms >= 0)
    report.recovery_lag =
      std::chrono::milliseconds{std::min(lag_ms, std::int64_t{1} << 42)};
  return report;
}

} // namespace

std::string encode(const node_report& x) {
  return wire::build<wire::NodeReport>(
    x.settings.size() + x.replicas.size() * sizeof(replica_figures),
    [&](wire::NodeReport::Builder out) { write_report(out, x); });
}

node_report decode_report(links::bytes_view in) {
  return wire::parse<wire::NodeReport>(in, "node report", read_report);
}

std::string encode(const heartbeat& message) {
  const auto hears = static_cast<unsigned>(message.hears.size());
  const auto reaches = static_cast<unsigned>(message.reaches.size());
  return wire::build<wire::Heartbeat>(
    sizeof(std::uint64_t) * (hears + reaches),
    [&](wire::Heartbeat::Builder out) {
      write_nodes(out.initHears(hears), message.hears);
      write_nodes(out.initReaches(reaches), message.reaches);
    });
}

heartbeat decode_heartbeat(std::span<const std::uint8_t> bytes) {
  return wire::parse<wire::Heartbeat>(
    bytes, "heartbeat", [](wire::Heartbeat::Reader in) {
      return heartbeat{read_nodes(in.getHears()), read_nodes(in.getReaches())};
    });
}

} // namespace troupe::cluster::members
