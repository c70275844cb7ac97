#pragma once
// What the node is told when it is made; filled from the configuration.

#include "actors/observation/overload_rules.hpp"
#include "actors/observation/slow_subscriptions.hpp"
#include "actors/options/access_control.hpp"
#include "actors/options/listener_options.hpp"
#include "actors/runtime/work_slice.hpp"
#include "base/cluster_history.hpp"
#include "base/cluster_version.hpp"
#include "devices/options.hpp"
#include "devices/schema_check.hpp"
#include "net/first_input.hpp"
#include "protocol/topic_keys.hpp"
#include "shard/log/replicated_log.hpp"
#include "shard/time_base.hpp"
#include "storage/running.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace rocksdb {
class Env;
}

namespace troupe::storage {
class damage_error;
class key_ring;
class log_store;
} // namespace troupe::storage

namespace troupe::actors {

class reactor;

/// `actors.*`, `node.*`: the dials of the machine.
struct actor_options {
  std::size_t reactors = 1;
  bool pin_reactors = false;
  bool own_file_tables = false;
  std::size_t worker_threads = 1;
  std::size_t shards = 1;
  protocol::topic_keys topic_keys{};
  std::size_t read_buffer = 262'144;
  std::size_t sockets_per_turn = 256;
  std::size_t bytes_per_turn = 262'144;
  /// Deliveries one reactor may have under way to another before it stops
  /// reading; and commands to a shard.
  std::size_t credit = 65'536;
  std::size_t read_budget = 262'144; ///< bytes per connection and turn
  bool flush_each_message = false;
  std::chrono::milliseconds idle_buffer_release{5'000}; ///< 0: never
  std::chrono::milliseconds wheel_tick{100};
  std::chrono::milliseconds log_commit_delay{0};
  std::chrono::milliseconds batch_interval{4}; ///< see `proposal_pacer`
  std::chrono::milliseconds order_wait{500};   ///< see `delivery_watch`
  std::size_t match_cache = 4'096;
  /// Long work is left to the next turn after so much.
  work_slice::options slice;
};

/// Parts of the room that stored messages can take: what they take now, and
/// what is left until the disk is full.
struct share_limits {
  double of_client = 0.25;
  double of_user = 0.5;
  bool skips = false; ///< `durable.skip_over_share`
  std::uint64_t reply_reserve_bytes = std::uint64_t{64} << 20;
};

/// `storage.*`, `durability.*`: what shards keep, on disk.
struct storage_options {
  std::filesystem::path directory;
  /// Whether "committed" means on the disk, and not only with the operating
  /// system.
  bool sync = true;
  std::size_t cache_bytes = std::size_t{256} << 20;
  /// A shard writes what changed to the state database after this time, or
  /// when so much was logged since.
  std::chrono::milliseconds flush_interval{5'000};
  std::size_t flush_bytes = std::size_t{2} << 20;
  /// Stored messages that stay in memory though the disk has them.
  std::size_t tail_bytes = std::size_t{16} << 20;
  /// How often the disk is searched for what nobody needs, at most.
  std::chrono::milliseconds sweep_interval{60'000};
  /// Free bytes below which there is an alarm, and below which nothing is
  /// taken any more that would need the disk.
  std::uint64_t low_space = std::uint64_t{1} << 30;
  std::uint64_t full_space = std::uint64_t{256} << 20;
  std::uint64_t reserve = std::uint64_t{16} << 20;
  share_limits shares{}; ///< while less than `low_space` is free
  /// Most of what the wall clock is ahead of stored time at the start that
  /// counts; none: all of it.
  std::optional<std::chrono::milliseconds> max_clock_jump =
    std::chrono::hours{24};
  /// Called on a storage thread when a write failed; does not return.
  std::function<void(std::string_view what)> on_failure;
  /// If set, called once in place of `on_failure` when a write failed because
  /// the disk is full. It returns, and that database writes nothing any more.
  std::function<void(std::string_view what)> on_out_of_space{};
  /// If set, called before `on_failure` when the cause is damage.
  std::function<void(const storage::damage_error&)> on_damage{};
  /// Whether other nodes may have what this one cannot read. Empty: none has.
  std::function<bool()> has_peers{};
  /// They decrypt the directory, if its format says that it is encrypted.
  std::shared_ptr<const storage::key_ring> keys{};
  bool keeps_long_logs = false; ///< see `storage::log_store_options`
};

/// How a shard that a split has made begins on a running node.
struct inherited_shard {
  bool has_rows = false;
  /// This incarnation ran at the cut. It has no start to report, and counts as
  /// having proposed one entry.
  bool was_running = false;
  shard::log_start start{}; ///< in a cluster, if it `has_rows`
};

/// What the log of a shard is made of. `store` and `times` outlive it.
struct log_parts {
  std::uint16_t shard;
  storage::log_store& store; ///< what it tells, the shard passes on to the log
  const shard::time_base& times;
  shard::log_index applied; ///< the state has these entries already
  shard::replicated_log::committed committed;
  shard::replicated_log::lost lost;
  /// Where the shard lives; all calls come from there, and go there.
  reactor& on;
  /// The shard's time, for an entry that is logged now.
  std::function<shard::time_point()> now;
  /// If set, the log is made on its reactor, and its store has nothing of it.
  std::optional<inherited_shard> inherited{};
};

/// What a node has from the world around it. Tests put models in its place.
struct environment {
  std::function<std::chrono::steady_clock::time_point()> now =
    std::chrono::steady_clock::now;
  /// Milliseconds since 1970; read once, when the databases are opened.
  std::function<std::int64_t()> wall_ms = [] {
    return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
  };
  /// Where other nodes have to mean the same by the time: called when the
  /// databases are opened, with what this node finds there; may wait for the
  /// others. @returns milliseconds since 1970. Empty: the clocks decide.
  std::function<std::int64_t(const shard::clock_at_start&)> agree_on_time{};
  /// When the CONNECT on that socket arrived. Empty: the kernel knows.
  std::function<net::first_input(int fd)> connect_input{};
  /// Where hashes and choices among equals begin.
  std::function<std::uint32_t()> random = [] { return std::random_device{}(); };
  /// Empty: reactors and databases have threads. Else they have none: whoever
  /// owns the node has reactors take their turns (`reactor::turn`) and
  /// databases their steps (`node_storage::step`), on its own thread. Where the
  /// node itself waits for that, as it does while it starts and stops, it calls
  /// this for some of both; the answer is whether there was something to do.
  /// There are no listeners and no supervisor then.
  std::function<bool()> drive;
  /// Makes logs that other replicas have a part in; empty: the node's own disk
  /// is all there is. It is called for each shard, also for those that
  /// the node does not store. Such a log trims itself.
  std::function<std::unique_ptr<shard::replicated_log>(log_parts&&)> make_log;
  rocksdb::Env* disk = nullptr; ///< of the databases; null: the system's
  storage::broken_rules broken{};
  bool reuses_identifiers = false; ///< as `client_session_options`
  /// Throws what is to go wrong at `place`: "delivery" or "event", of a client;
  /// "dispatcher" or "shard". Empty: nothing does. Looked at while something is
  /// traced or slow subscribers are noted.
  std::function<void(std::string_view place, std::string_view client)> fault;
};

/// What is watched, and what follows from it; may change while it runs.
struct observation_options {
  overload_options overload;
  slow_subs_options slow_subs;
  /// TLS handshakes under way on one reactor; more of them wait. 0: no limit.
  std::size_t max_handshakes = 2'000;
};

struct node_options {
  std::string name = "troupe";
  /// Of this process, where the node is a member of a cluster: then `make_log`
  /// of `world` makes logs that all members propose to.
  shard::node_life life = shard::node_life::alone;
  /// This member of a cluster serves clients, and has no replica of any shard.
  bool is_edge = false;
  /// The highest cluster version that this node offers.
  base::cluster_version max_version = base::newest_cluster_version;
  mqtt_options mqtt;
  actor_options actors;
  std::vector<listener_options> listeners;
  std::chrono::milliseconds sys_message_interval{60'000};   ///< 0: off
  std::chrono::milliseconds sys_heartbeat_interval{30'000}; ///< 0: off
  std::shared_ptr<const access_control> access =
    std::make_shared<access_control>();
  admission_options admission;
  observation_options observation;
  devices::device_options device_limits{};
  /// The share of the storage of each tenant that has none of its own.
  std::uint64_t tenant_storage_percent = 50;
  /// The share of the free disk space that all streams may reserve.
  std::uint64_t stream_storage_percent = 50;
  /// The limit of the `stream_budget`.
  std::size_t stream_read_bytes = std::size_t{64} << 20U;
  /// Empty: shadows are not checked. All replicas must have the same one.
  devices::schema_compiler compile_schema{};
  std::filesystem::path trace_directory;  ///< empty: there are no traces
  std::optional<storage_options> storage; ///< none: memory only
  /// Called on any thread when a part has failed that all clients need; does
  /// not return. Failed writes have `storage_options::on_failure`.
  std::function<void(std::string_view what)> on_failure;
  /// Called once on any thread when the other nodes have given this one up
  /// while it ran: nothing that it proposes counts any more, so the process has
  /// to begin again. Empty: `on_failure` is called.
  std::function<void()> on_given_up;
  base::cluster_history history{};
  environment world{};
};

} // namespace troupe::actors
