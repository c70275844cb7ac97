#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file The settings of overload and alarms: `[overload]`, `[slow_subs]`,
/// `[alarms]`.
namespace troupe::config {

template <>
inline constexpr std::string_view about<overload> =
  "Overload protection. Admission control reads publishers only as fast as "
  "their messages are stored. When too much data waits in the node all the "
  "same, it first drops "
  "QoS 0 messages to slow subscribers, then applies backpressure to "
  "publishers, and finally refuses connections. Full queues end the sessions "
  "that hold the most instead.";

template <>
inline const auto fields<overload> = field_list{
  field{&overload::enable, "enable", reload::hot,
        "Whether overload protection is enabled. The queues are bounded by "
        "overload.node_bytes in any case."},
  field{
    &overload::node_bytes,
    "node_bytes",
    {1_MB, 1'048'576_MB},
    reload::hot,
    "Maximum size of the messages in all queues of connected clients. Above "
    "it the clients with the largest queues are disconnected. As much may "
    "wait for a commit or for blocked sockets. Above that the broker stops "
    "reading from publishers, and at 1.5 times this value it refuses "
    "connections. With auto it is 512 MB, or a quarter of "
    "overload.memory_limit if that is less.",
    "auto"},
  field{&overload::connection_bytes,
        "connection_bytes",
        {64_KB, 1'048'576_MB},
        reload::hot,
        "Maximum size of one client's messages that wait for a commit. Above "
        "it the broker stops reading from the client until half of them are "
        "committed."},
  field{&overload::max_inflight_bytes,
        "max_inflight_bytes",
        {1_MB, 65'536_MB},
        reload::hot,
        "The limit of admission control: maximum size of all clients' messages "
        "that wait for a commit. Each reactor uses an eighth of it while the "
        "shards make progress. The same amount may wait for the state "
        "database, and twice as much may be arriving in large packets."},
  field{&overload::shed_part,
        "shed_part",
        {0.05, 1.0, "of node_bytes"},
        reload::hot,
        "The fraction of overload.node_bytes above which QoS 0 messages to "
        "slow subscribers are dropped, and their stored messages stay on the "
        "disk."},
  field{
    &overload::memory_high,
    "memory_high",
    {0.1, 1.0, "of the memory"},
    reload::hot,
    "The fraction of the memory above which all overload measures apply "
    "and connections are refused. The queues may then use only an eighth of "
    "overload.node_bytes."},
  field{&overload::memory_limit,
        "memory_limit",
        {32_MB, 1'048'576_MB},
        reload::hot,
        "The memory that overload.memory_high and alarms.memory_high refer to. "
        "By default it is the machine's memory, or the limit of the process's "
        "cgroup if that is smaller.",
        "machine"},
  field{&overload::max_handshakes,
        "max_handshakes",
        {0, 1'000'000, "handshakes"},
        reload::hot,
        "Maximum number of concurrent TLS handshakes on one reactor. Further "
        "handshakes wait. 0 means no limit."}};

template <>
inline constexpr std::string_view about<slow_subs> =
  "Tracking of slow subscribers. The latency of a message is the time from its "
  "arrival until the subscriber acknowledges it, or until it is sent at QoS 0.";

template <>
inline const auto fields<slow_subs> = field_list{
  field{&slow_subs::enable, "enable", reload::hot,
        "Whether slow subscribers are tracked."},
  field{&slow_subs::threshold,
        "threshold",
        {1ms, 24h},
        reload::hot,
        "A delivery that takes longer than this is slow."},
  field{&slow_subs::top,
        "top",
        {1, 1'000, "entries"},
        reload::hot,
        "Number of the slowest pairs of client and topic that are listed."},
  field{&slow_subs::expire,
        "expire",
        {1s, 24h},
        reload::hot,
        "An entry is removed after this long without a slow delivery."}};

template <>
inline constexpr std::string_view about<alarms> =
  "The thresholds of alarms. An alarm appears in the log, in the metrics, "
  "below `$SYS/` and in `troupe ctl alarms`. The thresholds for the disk are "
  "in `[storage]`.";

template <>
inline const auto fields<alarms> = field_list{
  field{&alarms::files_high,
        "files_high",
        {0.1, 1.0, "of the limit"},
        reload::hot,
        "An alarm is raised when the process has this fraction of its allowed "
        "files and sockets open."},
  field{&alarms::memory_high,
        "memory_high",
        {0.1, 1.0, "of the memory"},
        reload::hot,
        "An alarm is raised when the process uses this fraction of "
        "overload.memory_limit."},
  field{&alarms::certificate_expiry,
        "certificate_expiry",
        {0s, 87'600h},
        reload::hot,
        "An alarm is raised this long before a certificate or CA in use "
        "expires. It also applies to the certificates of devices."},
  field{&alarms::queued_bytes,
        "queued_bytes",
        {1_MB, 1'048'576_MB},
        reload::hot,
        "An alarm is raised when this much data waits in the node, counted as "
        "for overload.node_bytes."},
  field{&alarms::blocked_connections,
        "blocked_connections",
        {1, 100'000'000, "connections"},
        reload::hot,
        "An alarm is raised when this many clients have stopped reading from "
        "their sockets."},
  field{&alarms::clock_jump,
        "clock_jump",
        {100ms, 24h},
        reload::hot,
        "An alarm is raised for ten minutes when the system clock jumps by "
        "this much."},
  field{&alarms::reactor_stall,
        "reactor_stall",
        {10ms, 1h},
        reload::hot,
        "An alarm is raised for one minute when a reactor's event loop is "
        "delayed by this much."},
  field{&alarms::shard_busy,
        "shard_busy",
        {0.0, 1.0, "of the time"},
        reload::hot,
        "An alarm advises a split when the only shard is busier than this, on "
        "its reactor and with reading rows. 1 turns it off."},
  field{&alarms::shard_busy_for,
        "shard_busy_for",
        {1s, 24h},
        reload::hot,
        "How long the shard has to stay busy before the alarm is raised."},
  field{&alarms::history,
        "history",
        {0, 100'000, "alarms"},
        reload::hot,
        "Number of past alarms of this node that are stored."}};

} // namespace troupe::config
