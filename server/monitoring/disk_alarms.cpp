#include "server/monitoring/disk_alarms.hpp"

#include "server/text/table.hpp"

#include <fmt/format.h>

#include <chrono>
#include <string>

namespace troupe::server {

namespace {

using cluster::members::disk_report;
using cluster::members::disk_state;

std::int64_t latency_ms(const disk_report& disk) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
           disk.write_latency)
    .count();
}

const char* describe_suspension(const disk_report& disk) {
  return disk.withdrawn
           ? "The node serves no clients, and the others go on without it"
           : "The node keeps its clients, and the others store their data";
}

std::string describe_disk_fault(const disk_report& disk) {
  if (disk.state == disk_state::failed)
    return "is full, and a write has failed. The node stores nothing and "
           "serves no clients. Free some space, and it restarts and catches up "
           "by itself";
  if (disk.state == disk_state::full)
    return fmt::format(
      "is full, with {} free (storage.full_space). {}. Free some space, and "
      "the node catches up by itself",
      print_bytes(disk.free_bytes),
      disk.suspended
        ? describe_suspension(disk)
        : "The others go on without the node if a majority has space, and "
          "otherwise new messages are refused");
  return fmt::format(
    "is slow: the last write took {} ms (cluster.slow_disk_threshold). {}. "
    "Check the disk, and what else uses it",
    latency_ms(disk),
    disk.suspended
      ? describe_suspension(disk)
      : "The node leaves leadership to nodes with faster disks, and its own "
        "clients are served slowly");
}

} // namespace

std::optional<cluster_fault>
disk_fault_of(const cluster::members::cluster_view::node& node) {
  const auto& disk = node.says.disk;
  if (!node.up || disk.state == disk_state::ok)
    return std::nullopt;
  cluster_fault fault;
  fault.name =
    (disk.is_full() ? "node_disk_full:" : "node_disk_slow:") + node.name;
  fault.message = fmt::format("the disk of {} ({}) {}", name_of(node),
                              disk.directory, describe_disk_fault(disk));
  fault.details = {
    {"node", node.name},
    {"directory", disk.directory},
    {"state", std::string{cluster::members::name_of(disk.state)}},
    {"free_bytes", std::to_string(disk.free_bytes)},
    {"write_latency_ms", std::to_string(latency_ms(disk))}};
  return fault;
}

} // namespace troupe::server
