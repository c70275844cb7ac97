#pragma once
// The data that all reactors of a node share.

#include "actors/clients/access/admission.hpp"
#include "actors/clients/client_news.hpp"
#include "actors/clients/connection/drain_gate.hpp"
#include "actors/clients/discard_log.hpp"
#include "actors/observation/alarm_board.hpp"
#include "actors/observation/tracer.hpp"
#include "actors/options/node_options.hpp"
#include "actors/quotas/node_quota.hpp"
#include "actors/routing/exclusive_filters.hpp"
#include "actors/routing/metadata/record_board.hpp"
#include "actors/routing/metadata/skipped_downtime.hpp"
#include "actors/routing/shard_layout.hpp"
#include "actors/routing/shard_locations.hpp"
#include "actors/routing/subscription_index.hpp"
#include "actors/runtime/credit.hpp"
#include "actors/runtime/message_clock.hpp"
#include "actors/runtime/pinned_actor.hpp"
#include "actors/shards/ended_lives.hpp"
#include "actors/shards/latest_lives.hpp"
#include "actors/tenants/tenant_table.hpp"
#include "shard/command.hpp"
#include "shard/time_base.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe::actors {

class device_hub;
class idle_reaper;
class late_nodes;
class node_storage;
class node_switch;
class reactor;
class shard_actor;
class stream_budget;
class suspect_table;

/// Where logs go; the node does not know how they are written.
enum class log_level : std::uint8_t { debug, info, warning, error };
/// Why a login or a request was refused, for the client's page.
struct log_verdict {
  std::string_view by = {};   ///< an authenticator or ACL source; may be empty
  std::string_view rule = {}; ///< the place of an ACL rule; may be empty
  std::uint8_t reason = 0;    ///< the Reason Code of a CONNACK; 0: none
};
struct log_line {
  log_level level = log_level::info;
  std::string_view cause = {};    ///< a fixed text: the rate limit is per cause
  std::string_view text = {};     ///< what happened, in words
  std::string_view client = {};   ///< client identifier, may be empty
  std::string_view peer = {};     ///< address, may be empty
  std::string_view user = {};     ///< user name, may be empty
  std::string_view listener = {}; ///< `tcp:default`, may be empty
  std::string_view topic = {};    ///< name or filter, may be empty
  bool always = false;            ///< whatever rate limit and level are
  log_verdict verdict = {};
  bool skips_rate_limit = false; ///< The caller limits these lines itself.
};
using log_sink = std::function<void(const log_line&)>;

/// What all reactors of a node share; made first, destroyed last.
struct shared_state {
  shared_state(caf::actor_system& actors, const node_options& settings,
               log_sink sink);
  ~shared_state();

  /// Whether other nodes have a part in what shards do.
  bool clustered() const noexcept {
    return options.life != shard::node_life::alone;
  }
  // A split changes `options.actors`, which only reactors may read for these.
  std::size_t shard_count() const noexcept { return layout.map().count; }
  std::uint16_t shard_of_topic(std::string_view topic) const noexcept {
    const auto& map = layout.map();
    return shard::shard_of_topic(topic, map.count, map.keys);
  }

  caf::actor_system& system;
  node_options options;
  /// The vectors by shard have room for its `capacity`.
  shard_layout layout{{options.actors.shards, options.actors.topic_keys}};
  log_sink log;
  std::vector<std::unique_ptr<reactor>> reactors;
  reclaimer graveyard;
  subscription_index index;
  std::vector<actor_of<shard_interface>> shards; ///< by shard number
  /// The same actors; for their reactors, until these end.
  std::vector<shard_actor*> shard_actors;
  shard_locations locations{layout.capacity()};
  const std::unique_ptr<node_switch> splitting;

  credit_table credits;
  std::uint64_t route_seed; ///< see `route_of`

  /// Retained messages by shard, so that nobody asks those without any. Raised
  /// before a message is routed; a subscriber reads it after it joined the
  /// index, so either of the two sees the other. In a cluster it is 0 or 1.
  std::vector<std::atomic<std::int64_t>> retained_in_shard;
  /// `shard_totals::has_event_group` by shard.
  std::vector<std::atomic<bool>> event_groups;
  node_quota retained_quota;
  node_quota delayed_quota;

  /// Set before the reactors run. Null: the node has no disk.
  node_storage* storage = nullptr;
  /// How times are stored; set before the reactors run. Null: they are not.
  const shard::time_base* times = nullptr;
  /// The way a message that comes now will be read of the disk, so that all
  /// who have it agree when it expires.
  shard::time_point as_stored(shard::time_point x) const noexcept {
    return times == nullptr ? x : times->rounded(x);
  }
  actors::message_clock message_clock;
  skipped_downtime downtime{*this};
  /// By shard: how long this node's latest entry took; see `hop_clock`.
  std::vector<std::atomic<shard::time_point::duration>> commit_times;
  /// The `received_at` of a message that arrives at this steady time.
  shard::time_point message_time(shard::time_point steady) const noexcept {
    return as_stored(message_clock.at(steady));
  }
  /// Sets the times of such a message. A `received_part` of 0 stays.
  void stamp(protocol::message_options& made,
             shard::time_point steady) const noexcept;
  const std::unique_ptr<late_nodes> late;

  record_board records{*this};
  actors::ended_lives ended_lives;
  actors::latest_lives latest_lives;
  actors::admission admission;
  actors::tracer tracer;
  client_news news;
  alarm_board alarms;
  discard_log discards;
  drain_gate drain;
  exclusive_filters exclusive;
  tenant_table tenants;
  const std::shared_ptr<stream_budget> stream_memory;
  const std::unique_ptr<suspect_table> suspects;
  const std::unique_ptr<device_hub> devices;
  const std::unique_ptr<idle_reaper> reaper;
  /// There is a kind of device. Otherwise, clients never reach the registry.
  std::atomic<bool> has_devices{false};

  std::atomic<std::size_t> connections{0};
  std::atomic<bool> has_started{false}; ///< its shards have settled
  std::atomic<bool> stopping{false};
  std::atomic<bool> takes_clients{true}; ///< else those that come wait
  /// No majority of the cluster's nodes answers: nobody new is taken.
  std::atomic<bool> cut_off{false};
  /// From then on nobody new is taken, unless a majority answers again. A node
  /// that wakes up from a pause reads CONNECTs before it finds itself
  /// `cut_off`.
  std::atomic<shard::time_point> claims_until{shard::never};
  /// Operators' questions are given up: the node is about to end.
  std::atomic<bool> no_more_questions{false};
  /// Nothing is taken that would need the disk.
  std::atomic<bool> disk_full{false};
  /// The shards whose leaders have announced `shard_totals::full_filters`.
  std::atomic<int> shards_with_full_filters{0};
  /// The replicas stand still, because the disk is full, stalled or has failed.
  std::atomic<bool> replicas_suspended{false};
  /// This cluster node serves no clients, because its disk has failed, or its
  /// cluster's version lets no node serve without replicas.
  std::atomic<bool> withdrawn{false};
  std::atomic<bool> superseded{false}; ///< see `supersede`
  /// If this node has no lease, the cause is its disk and not the other nodes.
  std::atomic<bool> disk_faulty{false};
  /// The process has more memory than it should: nobody new is taken.
  std::atomic<bool> memory_high{false};
  std::atomic<bool> relieves_queues{false}; ///< see `relieve_queues`

  /// A part without which no client can be served has failed: ends the process
  /// with its reason, see `node_options::on_failure`. Any thread.
  void fail(std::string_view what);

  /// The other nodes have ended this life of the node while it was away: see
  /// `node_options::on_given_up`. Any thread.
  void given_up();
  /// A recovery has replaced this node's cluster. From now on, the node commits
  /// and acknowledges nothing, and its clients are disconnected. Any thread.
  void supersede();
  /// Ends all clients, or those that `by` is for, on their reactors. Any
  /// thread.
  void end_clients(const kick& by);

private:
  std::atomic<bool> given_up_{false};
};

} // namespace troupe::actors
