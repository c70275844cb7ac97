#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of the process: `[node]`, `[actors]` and `[shards]`.
namespace troupe::config {

template <>
inline constexpr std::string_view about<node> =
  "The name, data directory and threads of this node.";

template <>
inline const auto fields<node> = field_list{
  field{&node::name,
        "name",
        {1, 64, "characters"},
        reload::cold,
        "Name of the node in logs, metrics and $SYS topics: letters, digits "
        "and . _ @ -"},
  field{&node::data_dir,
        "data_dir",
        {1, 4'096, "bytes"},
        reload::cold,
        "Directory of the node's files, created if missing. Two nodes never "
        "share one."},
  field{&node::reactors,
        "reactors",
        {0, 256, "threads"},
        reload::cold,
        "Number of reactor threads. They do the network I/O and run the actors "
        "of connections, sessions and shards. With 0 there is one per CPU "
        "core, less one core that is left for storage and the kernel. The CPU "
        "affinity and the cgroup's CPU quota limit the cores that count. At "
        "most 64 are started."},
  field{&node::pinning, "pinning", reload::cold,
        "Whether each reactor thread is pinned to its own CPU core. This helps "
        "on machines that run nothing else."},
  field{&node::own_file_tables, "own_file_tables", reload::cold,
        "Whether each reactor thread has a file table of its own, so that "
        "the limit of open files counts per thread, not per process."},
  field{&node::worker_threads,
        "worker_threads",
        {1, 256, "threads"},
        reload::cold,
        "Number of threads for actors that are not pinned to a reactor, such "
        "as the supervisor."},
  field{&node::shutdown_timeout,
        "shutdown_timeout",
        {0s, 1h},
        reload::cold,
        "How long a graceful shutdown may take before the process exits "
        "regardless."}};

template <>
inline constexpr std::string_view about<actors> =
  "Tuning settings of the reactors and their actors. The defaults suit most "
  "loads, and the metrics show the effect of a change.";

template <>
inline const auto fields<actors> = field_list{
  field{&actors::read_buffer,
        "read_buffer",
        {1_KB, 16_MB},
        reload::cold,
        "Size of each reactor's read buffer, which is the most that one read "
        "takes from a socket."},
  field{&actors::read_budget,
        "read_budget",
        {1_KB, 256_MB},
        reload::hot,
        "Maximum number of bytes read from one connection in an event loop "
        "iteration, before other connections are served."},
  field{&actors::sockets_per_turn,
        "sockets_per_turn",
        {1, 65'536, "sockets"},
        reload::hot,
        "Maximum number of sockets that a reactor reads before it runs its "
        "actors and writes output."},
  field{&actors::bytes_per_turn,
        "bytes_per_turn",
        {1_KB, 1024_MB},
        reload::hot,
        "After a reactor has read this many bytes, the remaining sockets wait "
        "for the next event loop iteration. Large messages are then written "
        "while they are still in the CPU cache."},
  field{&actors::credit,
        "credit",
        {1, 10'000'000, "messages"},
        reload::hot,
        "Maximum number of messages in transit from one reactor to another. At "
        "the limit the broker applies backpressure: it stops reading from the "
        "publishers."},
  field{&actors::flush, "flush", reload::hot,
        "When output is written to a socket: once per event loop iteration, "
        "which saves system calls, or after each message."},
  field{&actors::idle_buffer_release,
        "idle_buffer_release",
        {100ms, 24h},
        reload::hot,
        "How long a connection must be idle before its buffers are freed."},
  field{&actors::wheel_tick,
        "wheel_tick",
        {1ms, 10s},
        reload::cold,
        "Resolution of the timing wheel. Keep Alive and other deadlines are "
        "accurate to one tick."},
  field{&actors::match_cache_entries,
        "match_cache_entries",
        {0, 10'000'000, "topic names"},
        reload::hot,
        "Number of topic names for which each reactor caches the matching "
        "subscriptions. 0 disables the cache."}};

template <>
inline constexpr std::string_view about<shards> =
  "Shards store retained messages, messages for offline clients, shared "
  "subscriptions and the ownership of sessions.";

template <>
inline const auto fields<shards> = field_list{
  field{&shards::count,
        "count",
        {0, 1'024, "shards"},
        reload::cold,
        "Number of shards. With 0, a node takes the number of its data or its "
        "cluster. New data then gets one shard. Only `troupe ctl cluster "
        "split` changes it later."},
  field{&shards::topic_keys, "topic_keys", reload::cold,
        "Patterns such as `cmd/+` or `spBv1.0/+/*/+`. Topics that begin with a "
        "pattern and have the same levels at its `+` share a shard, and keep a "
        "publisher's order. A `*` is a level that is ignored. Without "
        "patterns, a node takes those of its data or its cluster. Only a split "
        "or `troupe restore --adopt-topic-keys` changes them later."},
  field{&shards::batch_interval,
        "batch_interval",
        {0ms, 100ms},
        reload::cold,
        "While commits are slower than usual, a node of a cluster gathers "
        "requests for at most this long, so that they share disk writes and "
        "packets. It also gathers the QoS 0 messages of a fleet for this long. "
        "0 turns this off."},
  field{
    &shards::log_commit_delay,
    "log_commit_delay",
    {0ms, 10s},
    reload::cold,
    "Artificial delay before the in-memory log (storage.enable = false) "
    "commits an entry. Use it to see how clients behave with a slower log."}};

template <>
inline constexpr std::string_view about<durability> =
  "What an acknowledgement guarantees for a message that is retained or has a "
  "durable receiver.";

template <>
inline const auto fields<durability> = field_list{
  field{
    &durability::ack, "ack", reload::cold,
    "With quorum-fsync the message is on the disks of a quorum of nodes and "
    "survives a power failure. With quorum-memory it has been handed to their "
    "operating systems and survives a crash of the process; a power failure "
    "loses the newest messages and may require a restore from a backup."},
  field{
    &durability::max_clock_jump,
    "max_clock_jump",
    {0ms, 876'000h},
    reload::cold,
    "When the broker starts, at most this much of the time since it last ran "
    "counts towards expiry, so that a wrong clock does not expire everything. "
    "A message that has expired by the rest is withheld, unless this is 0s. "
    "A larger gap logs a warning and sets troupe_storage_clock_jump_seconds."}};

template <>
inline constexpr std::string_view about<storage> =
  "The databases in node.data_dir, which hold the log and the state of the "
  "shards.";

template <>
inline const auto fields<storage> = field_list{
  field{&storage::enable, "enable", reload::cold,
        "Whether sessions, queued messages and retained messages are stored on "
        "disk. Otherwise they are lost when the process ends."},
  field{&storage::cache,
        "cache",
        {1_MB, 1'048'576_MB},
        reload::cold,
        "Size of the block cache of the state database."},
  field{&storage::flush_interval,
        "flush_interval",
        {100ms, 10min},
        reload::cold,
        "How often a shard writes changed rows to the state database. Until "
        "then only the log has the changes, and messages that are delivered in "
        "the meantime are never written to the state database."},
  field{&storage::flush_size,
        "flush_size",
        {64_KB, 4'096_MB},
        reload::cold,
        "A shard writes its changed rows before storage.flush_interval has "
        "passed if its log has grown by this size. In a cluster, messages of "
        "16 KB or more count with at most an eighth of their size."},
  field{&storage::tail,
        "tail",
        {0_KB, 65'536_MB},
        reload::cold,
        "Memory for caching recently stored messages, so that sessions that "
        "fall slightly behind need no disk reads. It is divided evenly among "
        "the shards."},
  field{&storage::sweep_interval,
        "sweep_interval",
        {1s, 24h},
        reload::cold,
        "How often the state database is searched for messages that no session "
        "needs, or that exceed durable.max_age or durable.max_bytes. The "
        "search uses at most a tenth of one thread."},
  field{&storage::low_space,
        "low_space",
        {0_KB, 1'048'576_MB},
        reload::cold,
        "When the disk has less free space than this, the broker logs a "
        "warning and enforces durable.client_share and durable.user_share."},
  field{&storage::full_space,
        "full_space",
        {0_KB, 1'048'576_MB},
        reload::cold,
        "When the disk has less free space than this, the broker refuses new "
        "durable sessions, durable subscriptions and QoS 1 and 2 messages that "
        "need storing with 0x97 (Quota exceeded), until a tenth more is free. "
        "The space is checked twice a second and a write-ahead log allocates "
        "about 20 MB at once, so a value below 64 MB gives no protection. 0 "
        "disables the check."},
  field{&storage::reserve,
        "reserve",
        {0_KB, 65'536_MB},
        reload::cold,
        "Size of a reserve file. The file is deleted when the disk is full, so "
        "that writes in progress can finish."},
  field{&storage::verify_rate,
        "verify_rate",
        {0_KB, 4'096_MB},
        reload::cold,
        "Bytes per second that a background pass reads to verify the checksums "
        "of the databases. The pause between two passes counts as 64 MB. 0 "
        "disables the pass."},
  field{&storage::backup_dir, "backup_dir", reload::cold,
        "Directory for the backups that the HTTP API, the dashboard and troupe "
        "ctl backups start. A relative path starts in node.data_dir. Choose "
        "another disk, so that the backups survive the loss of this one."},
  field{&storage::encryption_key_file, "encryption_key_file", reload::cold,
        "File with the keys that encrypt the databases and the backups of this "
        "node. Create it with troupe encryption create-key, outside "
        "node.data_dir. Existing data needs troupe encryption convert first. "
        "Without this setting and encryption_key_command, nothing is "
        "encrypted."},
  field{&storage::encryption_key_command, "encryption_key_command",
        reload::cold,
        "Absolute path of a program that talks to a KMS or an HSM. It wraps "
        "and unwraps the keys of encryption_key_file, or supplies the keys if "
        "no file is set."},
  field{&storage::encryption_key_timeout,
        "encryption_key_timeout",
        {100ms, 5min},
        reload::cold,
        "Time after which a run of encryption_key_command is killed."}};

} // namespace troupe::config
