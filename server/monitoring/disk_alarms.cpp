#include "server/monitoring/disk_alarms.hpp"

#include "actors/shards/node_storage.hpp"
#include "actors/shards/shared_state.hpp"
#include "protocol/safe_text.hpp"
#include "rules/sinks/dead_letters/dead_letter.hpp"
#include "server/text/table.hpp"
#include "shard/command.hpp"
#include "shard/sink_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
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

/// Whether the receiver is a dead-letter queue whose name has this prefix.
bool is_letter_queue(const std::string& receiver, std::string_view prefix) {
  auto shown =
    shard::shown_holder(shard::sink_holder(shard::dead_letter_owner, prefix));
  shown.pop_back(); // the closing parenthesis
  return receiver.starts_with(shown);
}

/// A client has chosen `text`, so a shell must take it for one word and no
/// more.
std::string shell_word(std::string_view text) {
  constexpr std::size_t bytes_max = 1'024;
  constexpr std::string_view plain =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@+";
  if (text.size() > bytes_max)
    return "FULL_NAME";
  if (text.find_first_not_of(plain) == std::string_view::npos)
    return std::string{text};
  const bool is_printable = protocol::printable(text) == text;
  std::string word = is_printable ? "'" : "$'";
  for (const char c : text)
    if (is_printable)
      word += c == '\'' ? "'\\''" : std::string(1, c);
    else if (plain.find(c) != std::string_view::npos)
      word += c;
    else
      word += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return word + '\'';
}

std::string discard_command(std::string_view client_id) {
  return fmt::format("troupe ctl clients disconnect --discard {}{}",
                     client_id.starts_with('-') ? "-- " : "",
                     shell_word(client_id));
}

/// The command that removes a receiver with its backlog. It is empty for dead
/// letters, and for a group that only connected members keep.
std::string removal_command(const actors::large_backlog& backlog) {
  const std::string_view name = backlog.receiver;
  if (name.starts_with(shard::sink_holder(shard::dead_letter_owner, {})))
    return {};
  if (shard::is_sink_holder(name))
    return fmt::format("DELETE /api/v5/rules/{}",
                       name.substr(1, name.find('/') - 1));
  if (!backlog.is_group)
    return discard_command(name);
  const auto group = name.substr(name.find('/') + 1);
  const auto slash = group.find('/');
  std::string commands;
  for (const auto& member : backlog.members) {
    commands += commands.empty() ? "" : "; ";
    commands += member != shard::declared_holder
                  ? discard_command(member)
                  : fmt::format("troupe ctl groups delete -- {} {}",
                                shell_word(group.substr(0, slash)),
                                shell_word(group.substr(slash + 1)));
  }
  return commands;
}

std::string describe_backlog(const actors::large_backlog& backlog,
                             const std::string& receiver, bool skips) {
  if (is_letter_queue(receiver, rules::sinks::held_queue_prefix))
    return fmt::format(
      "a source holds {} of undelivered messages for receivers at their disk "
      "quota. When it can hold no more, it stops reading. Let those receivers "
      "catch up, or add disk space",
      print_bytes(backlog.bytes));
  if (is_letter_queue(receiver, {}))
    return fmt::format("{} of undelivered messages are stored {}. Replay them, "
                       "purge those that nobody needs, or add disk space",
                       print_bytes(backlog.bytes), receiver);
  const auto command = removal_command(backlog);
  return fmt::format(
    "{} of messages wait for {}. {} its disk quota (durable.client_share, "
    "durable.user_share), further messages for it are {}. Let it read them, "
    "add disk space, or delete it, which discards them{}{}",
    print_bytes(backlog.bytes), receiver,
    backlog.is_over_quota ? "Because it exceeds"
                          : "When space is low and it exceeds",
    skips ? "dropped or refused" : "refused", command.empty() ? "" : ": ",
    command);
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

void update_backlog_alarms(actors::shared_state& node, std::int64_t wall_ms) {
  if (node.storage == nullptr)
    return;
  constexpr std::string_view prefix = "backlog_large:";
  auto& disk = *node.storage;
  const auto& options = disk.options();
  // A backlog that fills only this node's disk still costs a replica.
  const auto own = disk.free_bytes();
  const auto free =
    std::min(disk.quota_bytes(), own - std::min(own, options.full_space));
  std::set<std::string> raised;
  if (!node.replicas_suspended.load()) // Their backlogs are outdated.
    for (const auto& backlog : disk.shares().largest(free)) {
      const auto receiver =
        protocol::shortened(shard::shown_holder(backlog.receiver), 200);
      const auto name = std::string{prefix} + receiver;
      if (raised.insert(name).second)
        node.alarms.raise(
          name, describe_backlog(backlog, receiver, options.shares.skips),
          {{"receiver", receiver},
           {"command", removal_command(backlog)},
           {"stored_bytes", std::to_string(backlog.bytes)},
           {"over_quota", backlog.is_over_quota ? "true" : "false"}},
          wall_ms);
    }
  for (const auto& alarm : node.alarms.active())
    if (alarm.name.starts_with(prefix) && !raised.contains(alarm.name))
      node.alarms.clear(alarm.name, wall_ms);
}

} // namespace troupe::server
