#include "server/monitoring/metrics.hpp"

#include "actors/shards/heap_walks.hpp"
#include "actors/streams/stream_budget.hpp"
#include "base/version.hpp"
#include "server/backup/backup_metrics.hpp"
#include "server/devices/device_metrics.hpp"
#include "server/membership/placement_checks.hpp"
#include "server/monitoring/backend_monitoring.hpp"
#include "server/monitoring/group_metrics.hpp"
#include "server/monitoring/login_metrics.hpp"
#include "server/monitoring/rule_metrics.hpp"
#include "server/monitoring/site_monitoring.hpp"
#include "server/monitoring/tenant_metrics.hpp"
#include "server/upgrade/upgrade_monitoring.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cmath>

namespace troupe::server {

std::string label_value(std::string_view text) {
  std::string made = "\"";
  for (const char c : text)
    if (c == '\n')
      made += "\\n";
    else if (c == '"' || c == '\\')
      made += {'\\', c};
    else
      made += c;
  return made + '"';
}

namespace {

using numbers = actors::node::numbers;
using of_reactor = numbers::of_reactor;
using of_kind = of_reactor::of_kind;

class metric_table {
public:
  std::vector<metric> rows;

  template <class Read>
  void add(std::string name, metric_type type, std::string_view help,
           Read read) {
    rows.push_back(plain_metric(std::move(name), type, help, read));
  }

  void of_node(std::string_view name, std::int64_t numbers::* member,
               std::string_view help) {
    add("troupe_" + std::string{name} + "_count", metric_type::gauge, help,
        [member](const observation& of) { return of.node.*member; });
  }

  /// @param divide_by  1e9 for what is kept in nanoseconds.
  template <class T>
  void of_reactors(std::string_view name, metric_type type,
                   T of_reactor::* member, std::string_view help,
                   double divide_by = 1) {
    rows.push_back(
      {"troupe_reactor_" + std::string{name}, type, std::string{help},
       "reactor", [=](const observation& of, std::vector<sample>& out) {
         for (std::size_t i = 0; i < of.node.reactors.size(); ++i)
           out.push_back(
             {fmt::format("reactor=\"{}\"", i),
              static_cast<double>(of.node.reactors[i].*member) / divide_by});
       }});
  }

  /// Of each kind of actor on each reactor.
  void of_kinds(std::string_view name, metric_type type,
                std::uint64_t of_kind::* member, std::string_view help,
                double divide_by = 1) {
    rows.push_back(
      {"troupe_actor_" + std::string{name}, type, std::string{help},
       "reactor, kind", [=](const observation& of, std::vector<sample>& out) {
         for (std::size_t i = 0; i < of.node.reactors.size(); ++i)
           for (std::size_t k = 0; k < actors::actor_kind_names.size(); ++k)
             out.push_back(
               {fmt::format("reactor=\"{}\",kind=\"{}\"", i,
                            actors::actor_kind_names[k]),
                static_cast<double>(of.node.reactors[i].kinds[k].*member)
                  / divide_by});
       }});
  }
};

void add_counters(metric_table& to) {
  for (std::size_t i = 0; i < actors::counter_descriptions.size(); ++i) {
    const auto& from = actors::counter_descriptions[i];
    std::string name{from.dotted};
    std::replace(name.begin(), name.end(), '.', '_');
    to.add("troupe_" + name, metric_type::counter, from.help,
           [i](const observation& of) { return of.node.counters[i]; });
  }
}

void add_gauges(metric_table& to) {
  to.of_node("connections", &numbers::connections, "Clients connected now");
  to.of_node("sessions", &numbers::sessions,
             "Sessions, including those of offline clients");
  to.of_node("sessions_offline", &numbers::offline_sessions,
             "Sessions of offline clients");
  to.of_node("subscriptions", &numbers::subscriptions,
             "Subscriptions of sessions that are connected");
  to.of_node("topics", &numbers::filters, "Topic filters in the index");
  to.of_node("retained", &numbers::retained, "Retained messages");
  to.of_node("delayed", &numbers::delayed,
             "`$delayed` messages that are not yet due");
  to.of_node("messages_stored", &numbers::stored,
             "Messages kept for durable sessions and groups");
  to.of_node("messages_inflight", &numbers::in_flight,
             "Messages sent to connected clients and not acknowledged");
  to.of_node("messages_queued", &numbers::queued,
             "Messages that wait for connected clients");
  to.add("troupe_drain_active", metric_type::gauge,
         "1 while the node is draining, drained or rebalancing",
         [](const observation& of) { return of.draining ? 1 : 0; });
  to.add("troupe_drain_remaining_clients", metric_type::gauge,
         "Clients that a drain or rebalance still has to disconnect",
         [](const observation& of) { return of.drain_remaining; });
}

void add_reactors(metric_table& to) {
  constexpr auto counter = metric_type::counter;
  constexpr auto gauge = metric_type::gauge;
  to.of_reactors("turns_total", counter, &of_reactor::turns,
                 "Event loop iterations of the reactor that did some work");
  to.of_reactors("turn_seconds_total", counter, &of_reactor::turn_nanoseconds,
                 "Total time of the reactor's event loop iterations", 1e9);
  to.of_reactors("longest_turn_seconds", gauge,
                 &of_reactor::longest_turn_nanoseconds,
                 "Longest event loop iteration since the start", 1e9);
  to.of_reactors("socket_events_total", counter, &of_reactor::socket_events,
                 "Sockets that were found ready");
  to.of_reactors("wake_ups_total", counter, &of_reactor::wake_ups,
                 "Times that another thread woke the reactor");
  to.of_reactors("mails_total", counter, &of_reactor::mails,
                 "Messages taken from the mailboxes of the reactor's actors");
  to.of_reactors("batches_total", counter, &of_reactor::batches,
                 "Batches sent to other reactors");
  to.of_reactors("batch_items_total", counter, &of_reactor::batch_items,
                 "Items in the batches sent to other reactors");
  to.of_reactors("credit_stalls_total", counter, &of_reactor::credit_stalls,
                 "Event loop iterations that read no sockets because of "
                 "backpressure from another reactor");
  to.of_reactors("connections", gauge, &of_reactor::connections,
                 "Clients that are connected to the reactor");
  to.of_reactors("credit_used", gauge, &of_reactor::credit_used,
                 "Items on the way to other reactors");
  to.of_reactors("helped_total", counter, &of_reactor::helped,
                 "Event loop iterations that another reactor's thread ran "
                 "while this reactor slept");
  const auto message_seconds = [](const observation& of) {
    const auto& all = of.node.reactors;
    return all.empty() ? 0 : static_cast<double>(all.front().message_ns) / 1e9;
  };
  to.add("troupe_log_message_seconds", gauge,
         "Recent working time of shard 0's reactor and reader for each message "
         "that the reactor applied or relayed, or 0",
         message_seconds);
  to.add("troupe_log_ceiling_messages_per_second", gauge,
         "The rate at which that shard would be fully busy. It rises with "
         "the load, because batches grow",
         [message_seconds](const observation& of) {
           const auto seconds = message_seconds(of);
           return seconds == 0 ? 0 : std::round(1 / seconds);
         });
  to.of_kinds("runs_total", counter, &of_kind::runs,
              "Times that an actor of this kind was run");
  to.of_kinds("mails_total", counter, &of_kind::mails,
              "Messages that actors of this kind processed");
  to.of_kinds("mailbox_deepest", gauge, &of_kind::deepest,
              "Largest number of messages in one mailbox since the start");
  to.of_kinds("run_seconds_total", counter, &of_kind::nanoseconds,
              "Time that actors of this kind have run", 1e9);
}

void add_hops(metric_table& to) {
  to.rows.push_back(
    {"troupe_hop_seconds", metric_type::histogram,
     "Latency by stage. `routed`: from arrival until the subscribers' reactors "
     "have a message that needs no shard. `committed`: from arrival until the "
     "commit. `written`: from a subscriber's session to its socket. `whole`: "
     "from arrival to the subscriber's socket, with backlogs. `turn`: one "
     "event loop iteration. `acknowledged`: from PUBLISH to PUBACK. `gate`, "
     "`proposal`, `replication`, `sync` and `queue`: the stages before "
     "`written`",
     "hop, le", [](const observation& of, std::vector<sample>& out) {
       using std::chrono::microseconds;
       static constexpr std::int64_t ends[] = {
         100,       250,       500,        1'000,      2'500,      5'000,
         10'000,    25'000,    50'000,     100'000,    250'000,    500'000,
         1'000'000, 2'500'000, 10'000'000, 30'000'000, 60'000'000, 300'000'000};
       for (std::size_t i = 0; i < of.hops.total.size(); ++i) {
         const auto& x = of.hops.total.at(i);
         const auto name = fmt::format("hop=\"{}\"", actors::hop_names.at(i));
         const auto bucket = [&](const std::string& end, std::uint64_t count) {
           out.push_back({fmt::format("{},le=\"{}\"", name, end),
                          static_cast<double>(count), "_bucket"});
         };
         for (const auto end : ends)
           bucket(print(static_cast<double>(end) / 1e6),
                  x.below(microseconds{end}));
         bucket("+Inf", x.count());
         out.push_back(
           {name, static_cast<double>(x.sum().count()) / 1e6, "_sum"});
         out.push_back({name, static_cast<double>(x.count()), "_count"});
       }
     }});
  to.rows.push_back(
    {"troupe_hop_recent_seconds", metric_type::gauge,
     "Percentiles 50, 99 and 100 of `troupe_hop_seconds` in the last minute; 0 "
     "without messages",
     "hop, percentile", [](const observation& of, std::vector<sample>& out) {
       for (std::size_t i = 0; i < of.hops.recent.size(); ++i)
         for (const int percent : {50, 99, 100}) {
           const auto took = of.hops.recent.at(i).percentile(percent / 100.0);
           out.push_back({fmt::format(R"(hop="{}",percentile="{}")",
                                      actors::hop_names.at(i), percent),
                          static_cast<double>(took.count()) / 1e6});
         }
     }});
  to.rows.push_back(
    {"troupe_hop_slowest", metric_type::gauge,
     "1 for the slowest stage of the last minute, and 0 for the other stages",
     "hop", [](const observation& of, std::vector<sample>& out) {
       const auto slowest =
         actors::slowest_stage(actors::p99_of(of.hops.recent));
       for (const auto stage : actors::message_stages)
         out.push_back(
           {"hop="
              + label_value(actors::hop_names.at(actors::index_of_hop(stage))),
            stage == slowest ? 1.0 : 0.0});
     }});
}

void add_waiting(metric_table& to) {
  using waiting = actors::node::waiting;
  const auto add = [&](std::string_view name, std::uint64_t waiting::* member,
                       std::string_view help) {
    to.add("troupe_waiting_" + std::string{name}, metric_type::gauge, help,
           [=](const observation& of) { return of.waiting.*member; });
  };
  add("commit_bytes", &waiting::uncommitted_bytes,
      "Bytes of publications that wait to be committed");
  add("queue_bytes", &waiting::queued_bytes,
      "Bytes in the queues of connected clients");
  add("socket_bytes", &waiting::unsent_bytes,
      "Bytes of output that wait for blocked sockets");
  add("sockets", &waiting::blocked,
      "Sockets that are blocked because their client does not read");
  to.add("troupe_waiting_stream_bytes", metric_type::gauge,
         "Bytes that readers of streams use of durable.stream_read_memory",
         [](const observation& of) { return of.stream_read_bytes; });
  to.add(
    "troupe_overload_level", metric_type::gauge,
    "The overload level. 0: none; 1: QoS 0 messages to slow subscribers are "
    "dropped; 2: publishers also get backpressure; 3: connections are also "
    "refused",
    [](const observation& of) { return static_cast<int>(of.waiting.level); });
  to.add("troupe_publishers_waiting", metric_type::gauge,
         "Publishers that admission control does not read at the moment",
         [](const observation& of) { return of.waiting.publishers; });
  to.rows.push_back(
    {"troupe_publishers_slowed_total", metric_type::counter,
     "Times that admission control made a publisher wait, by what it waited "
     "for: commits, storage, cluster, consumers or input",
     "cause", [](const observation& of, std::vector<sample>& out) {
       for (std::size_t i = 0; i < of.waiting.slowed.size(); ++i)
         out.push_back(
           {"cause=" + label_value(std::string{actors::slowed_by_names.at(i)}),
            static_cast<double>(of.waiting.slowed.at(i))});
     }});
  to.rows.push_back({"troupe_alarm_active", metric_type::gauge,
                     "1 for each alarm that is active; others are not shown",
                     "name",
                     [](const observation& of, std::vector<sample>& out) {
                       for (const auto& x : of.alarms)
                         out.push_back({"name=" + label_value(x), 1});
                     }});
}

void add_cluster(metric_table& to) {
  using view = cluster::members::cluster_view;
  constexpr auto counter = metric_type::counter;
  constexpr auto gauge = metric_type::gauge;
  // Members only have them: a node that is alone shows none.
  const auto add = [&](std::string_view name, metric_type type,
                       std::string_view help, auto read) {
    to.rows.push_back(
      {"troupe_cluster_" + std::string{name}, type, std::string{help}, "",
       [read](const observation& of, std::vector<sample>& out) {
         if (of.cluster)
           out.push_back({{}, static_cast<double>(read(*of.cluster))});
       }});
  };
  const auto counted =
    [&](std::string_view name, metric_type type,
        std::uint64_t cluster::members::member_counters::* member,
        std::string_view help) {
      add(name, type, help,
          [member](const view& x) { return x.counters.*member; });
    };
  add("nodes", gauge, "Members of the cluster",
      [](const view& x) { return x.nodes.size(); });
  add("nodes_up", gauge, "Members that this node can reach, including itself",
      [](const view& x) {
        return std::count_if(x.nodes.begin(), x.nodes.end(),
                             [](const auto& one) { return one.up; });
      });
  add("leaders", gauge, "Shards that this node leads", [](const view& x) {
    return std::count_if(x.shards.begin(), x.shards.end(),
                         [&](const auto& one) { return one.leader == x.here; });
  });
  add("shards_without_leader", gauge,
      "Shards without a leader that a majority follows, as this node sees it",
      [](const view& x) {
        return std::count_if(x.shards.begin(), x.shards.end(),
                             [](const auto& one) { return !one.majority; });
      });
  add("shards_under_replicated", gauge,
      "Shards with a replica on a node that is down",
      [](const view& x) { return under_replicated_shards(x).size(); });
  add("moves", gauge, "Shards whose replicas are moving", [](const view& x) {
    return std::count_if(x.shards.begin(), x.shards.end(),
                         [](const auto& one) { return one.is_moving(); });
  });
  using counters = cluster::members::member_counters;
  counted("elections_total", counter, &counters::elections,
          "Elections that this node won");
  counted("terms_total", counter, &counters::terms,
          "Raft terms started in all shards. An increase without restarts or "
          "leadership transfers means that leaders timed out");
  counted("transfers_total", counter, &counters::transfers,
          "Leadership transfers that this node made to balance the leaders");
  counted("states_sent_total", counter, &counters::states_sent,
          "Snapshots sent to replicas that were too far behind for the log");
  counted(
    "snapshot_bytes_sent_total", counter, &counters::snapshot_bytes_sent,
    "Bytes of the snapshots that this node sent, including those of moves");
  counted("states_received_total", counter, &counters::states_received,
          "Snapshots that this node received");
  counted("proposals_outstanding", gauge, &counters::outstanding,
          "Log entries that this node has proposed and that are not yet "
          "committed, at most one for each shard");

  const auto of_nodes = [&](std::string_view name, metric_type type,
                            std::string_view help, auto read) {
    to.rows.push_back(
      {"troupe_cluster_" + std::string{name}, type, std::string{help}, "node",
       [read](const observation& of, std::vector<sample>& out) {
         if (!of.cluster)
           return;
         for (const auto& x : of.cluster->nodes)
           out.push_back({"node=" + label_value(x.name),
                          static_cast<double>(read(*of.cluster, x))});
       }});
  };
  of_nodes(
    "replica_lag_entries", gauge,
    "The largest number of entries by which a replica on this node lags behind "
    "its leader. Reports are a second old, so a small lag is normal under load",
    [](const view& of, const view::node& x) {
      std::uint64_t most = 0;
      for (const auto& shard : of.shards)
        for (const auto& one : shard.replicas)
          if (one.on == x.number)
            most = std::max(most, one.behind);
      return most;
    });
  of_nodes("replica_lag_seconds", gauge,
           "The time by which this node's replicas lag behind their leaders. "
           "Values up to 2 are normal",
           [](const view& of, const view::node& x) {
             std::chrono::milliseconds most{0};
             for (const auto& shard : of.shards)
               for (const auto& one : shard.replicas)
                 if (one.on == x.number)
                   most = std::max(most, one.late);
             return static_cast<double>(most.count()) / 1e3;
           });
  of_nodes(
    "replicas", gauge, "Shards that are placed on this node",
    [](const view& of, const view::node& x) { return of.replicas_on(x); });
  of_nodes("node_disk_full", gauge, "1 if the disk of this node is full",
           [](const view&, const view::node& x) {
             return x.up && x.says.disk.is_full() ? 1 : 0;
           });
  of_nodes("node_disk_slow", gauge,
           "1 if the disk of this node is slow (cluster.slow_disk_threshold)",
           [](const view&, const view::node& x) {
             return x.up && x.says.disk.is_slow() ? 1 : 0;
           });
  of_nodes(
    "node_disk_write_seconds", gauge,
    "The mean duration of this node's log writes in the last second, or "
    "the age of a write that has not finished",
    [](const view&, const view::node& x) {
      return std::chrono::duration<double>{x.says.disk.write_latency}.count();
    });
  of_nodes("node_slow", gauge,
           "1 if this node answers much later than the other nodes",
           [](const view&, const view::node& x) { return x.is_slow ? 1 : 0; });
  of_nodes("node_suspended", gauge,
           "1 if this node has stopped replicating because of its disk",
           [](const view&, const view::node& x) {
             return x.up && x.says.disk.suspended ? 1 : 0;
           });
  of_nodes("clock_ahead_seconds", gauge,
           "How far the clock of this node is ahead",
           [](const view&, const view::node& x) {
             return static_cast<double>(x.clock_ahead.count()) / 1e3;
           });
  of_nodes("link_refusals_total", counter,
           "Connections with this node that were refused, by either side; the "
           "log says why",
           [](const view&, const view::node& x) { return x.refusals; });

  const auto of_lanes = [&](std::string_view name, metric_type type,
                            std::string_view help, auto read) {
    to.rows.push_back(
      {"troupe_cluster_link_" + std::string{name}, type, std::string{help},
       "node, lane", [read](const observation& of, std::vector<sample>& out) {
         if (!of.cluster)
           return;
         for (const auto& x : of.cluster->nodes)
           for (std::size_t i = 0; i < cluster::links::lanes && !x.here; ++i)
             out.push_back(
               {fmt::format("node={},lane=\"{}\"", label_value(x.name),
                            cluster::links::name_of(
                              static_cast<cluster::links::lane>(i))),
                static_cast<double>(read(x.link.of[i]))});
       }});
  };
  using lane = cluster::links::lane_status;
  of_lanes("up", gauge, "1 if the channel to the other node is connected",
           [](const lane& x) { return x.up ? 1 : 0; });
  of_lanes(
    "connections_total", counter,
    "Connections established on the channel; all but the first are reconnects",
    [](const lane& x) { return x.connections; });
  of_lanes("failures_total", counter, "Attempts to connect that failed",
           [](const lane& x) { return x.failures; });
  of_lanes("waiting_bytes", gauge, "Bytes that wait to be sent",
           [](const lane& x) { return x.waiting; });
  of_lanes("round_trip_seconds", gauge,
           "Round-trip time of the last ping, or 0 before the first",
           [](const lane& x) {
             return static_cast<double>(x.round_trip.count()) / 1e6;
           });
  of_lanes("sent_bytes_total", counter, "Bytes sent, with TLS",
           [](const lane& x) { return x.bytes_sent; });
  of_lanes("received_bytes_total", counter, "Bytes received, with TLS",
           [](const lane& x) { return x.bytes_received; });
  of_lanes("dropped_messages_total", counter,
           "Peer messages dropped because the channel was down or congested; "
           "they are sent again",
           [](const lane& x) { return x.messages_dropped; });
}

void add_storage(metric_table& to) {
  constexpr auto counter = metric_type::counter;
  constexpr auto gauge = metric_type::gauge;
  using of_storage = numbers::of_storage;
  const auto add = [&](std::string_view name, metric_type type,
                       std::uint64_t of_storage::* member,
                       std::string_view help, double divide_by = 1) {
    to.add("troupe_storage_" + std::string{name}, type, help,
           [=](const observation& of) {
             return static_cast<double>(of.node.storage.*member) / divide_by;
           });
  };
  add("log_groups_total", counter, &of_storage::log_groups,
      "Writes to the log, each with the entries of all shards");
  add("log_entries_total", counter, &of_storage::log_entries,
      "Log entries written");
  add("log_bytes_total", counter, &of_storage::log_bytes,
      "Bytes written to this database");
  add("log_write_seconds_total", counter, &of_storage::log_write_nanoseconds,
      "Total time of log writes, including fsync", 1e9);
  add("log_longest_write_seconds", gauge,
      &of_storage::log_longest_write_nanoseconds,
      "The longest write to the log since the start", 1e9);
  add("log_largest_group", gauge, &of_storage::log_largest_group,
      "Most entries in one write");
  add("log_disk_bytes", gauge, &of_storage::log_disk_bytes,
      "Bytes of the log's files");
  add("state_writes_total", counter, &of_storage::state_writes,
      "Writes of changed rows of a shard to the state database");
  add("state_rows_total", counter, &of_storage::state_rows,
      "Rows written to the state database");
  add("state_bytes_total", counter, &of_storage::state_bytes,
      "Bytes written to this database");
  add("state_syncs_total", counter, &of_storage::state_syncs,
      "Times the state database was synced");
  add("state_sync_seconds_total", counter, &of_storage::state_sync_nanoseconds,
      "Total time of the state database's syncs", 1e9);
  add("state_writes_queued", gauge, &of_storage::state_queued,
      "Writes to the state database that are waiting");
  add("state_disk_bytes", gauge, &of_storage::state_disk_bytes,
      "Bytes of the state database's files");
  add("disk_free_bytes", gauge, &of_storage::free_bytes,
      "Free space of the disk that the databases are on");
  add("disk_level", gauge, &of_storage::space,
      "0: enough room; 1: below storage.low_space; 2: below "
      "storage.full_space, so that requests that need the disk are refused");
  add(
    "backlog_bytes", gauge, &of_storage::backlog_bytes,
    "Bytes of stored messages in the state database, including delivered ones "
    "that are not yet removed. `troupe ctl backlog` shows their subscribers");
  add("resident_rows", gauge, &of_storage::resident_rows,
      "Rows of the state that are in memory because they were used recently or "
      "are not yet written");
  add("exact_filter_bytes", gauge, &of_storage::exact_filter_bytes,
      "Memory of the set of durable filters without wildcards");
  add("wildcard_filter_bytes", gauge, &of_storage::wildcard_filter_bytes,
      "Memory of the set of durable wildcard filters that are kept on disk");
  add("cache_bytes", gauge, &of_storage::cache_bytes,
      "Memory of the memtables and block caches of both databases");
  to.rows.push_back(
    {"troupe_storage_rows_examined_total", counter,
     "Stored rows that reads have passed, including deleted ones. `log`: on "
     "the threads that the log waits for. `beside`: in searches, sweeps and "
     "snapshots",
     "path", [](const observation& of, std::vector<sample>& out) {
       const auto& storage = of.node.storage;
       out.push_back(
         {"path=\"log\"", static_cast<double>(storage.rows_examined_for_log)});
       out.push_back({"path=\"beside\"",
                      static_cast<double>(storage.rows_examined_beside_log)});
     }});
  add("clock_jump_seconds", gauge, &of_storage::clock_jump_ms,
      "By how much the system clock exceeded durability.max_clock_jump at the "
      "start. The log explains a value above 0",
      1e3);
  add("flushes_total", counter, &of_storage::flushes,
      "Sorted files that the state database has written from its memtables");
  add("flushed_bytes_total", counter, &of_storage::flushed_bytes,
      "Bytes that the flushes of the state database have written");
  add("compactions_total", counter, &of_storage::compactions,
      "Compactions of the state database");
  add("compaction_read_bytes_total", counter,
      &of_storage::compaction_read_bytes,
      "Bytes that the compactions of the state database have read");
  add("compaction_written_bytes_total", counter,
      &of_storage::compaction_written_bytes,
      "Bytes that the compactions of the state database have written");
  add("stalls_total", counter, &of_storage::stalls,
      "Times that the state database slowed or stopped writes, because its "
      "flushes or compactions were behind");
  add("stall_seconds_total", counter, &of_storage::stall_nanoseconds,
      "Total time in which the state database slowed or stopped writes", 1e9);
}

void add_process(metric_table& to) {
  constexpr auto gauge = metric_type::gauge;
  to.add("process_resident_memory_bytes", gauge, "Memory in use",
         [](const observation& of) { return of.process.resident_bytes; });
  to.add("process_heap_bytes", gauge,
         "Memory that was allocated and not freed. Measuring it stops the node "
         "briefly, so a large node repeats the last value while messages flow",
         [](const observation& of) { return of.process.heap_bytes; });
  to.add("process_virtual_memory_bytes", gauge, "Address space in use",
         [](const observation& of) { return of.process.virtual_bytes; });
  to.add("process_cpu_seconds_total", metric_type::counter,
         "CPU time in user and kernel mode",
         [](const observation& of) { return of.process.cpu_seconds; });
  to.add("process_threads", gauge, "Threads",
         [](const observation& of) { return of.process.threads; });
  to.add("process_open_fds", gauge,
         "Open files and sockets; with `node.own_file_tables` those of the "
         "main thread",
         [](const observation& of) { return of.process.open_files; });
  to.add("process_max_fds", gauge, "Maximum number of open files and sockets",
         [](const observation& of) { return of.process.max_files; });
  to.add("troupe_uptime_seconds", gauge, "Time since the start",
         [](const observation& of) { return of.uptime.count(); });
  to.add("troupe_metrics_names_hidden", gauge,
         "1 if this page lacks the series with names, which need an API key",
         [](const observation&) { return 0; }); // see admin::metrics_audience
  to.rows.push_back({"troupe_build_info", gauge,
                     "Always 1; the label identifies the build", "version",
                     [](const observation&, std::vector<sample>& out) {
                       out.push_back({"version=\"" TROUPE_VERSION "\"", 1});
                     }});
}

} // namespace

observation observe(actors::node& of) {
  observation x{of.count_all(),
                figures_without_heap(),
                of.uptime(),
                of.hops(),
                of.load(),
                {},
                {}};
  static std::atomic<std::uint64_t> heap_bytes{x.process.resident_bytes};
  if (const auto measured = actors::measure_heap(of.shared()))
    heap_bytes.store(*measured);
  x.process.heap_bytes = heap_bytes.load();
  for (const auto& one : of.alarms().active())
    x.alarms.push_back(one.name);
  x.stream_read_bytes = of.shared().stream_memory->used();
  x.draining = of.shared().drain.unready.load();
  x.drain_remaining = of.shared().drain.remaining.load();
  x.tenants = of.shared().tenants.all_stats();
  observe_devices(of.shared(), x);
  observe_upgrade(of.shared(), x);
  return x;
}

std::string_view to_string(metric_type x) {
  switch (x) {
  case metric_type::counter:
    return "counter";
  case metric_type::gauge:
    return "gauge";
  case metric_type::histogram:
    break;
  }
  return "histogram";
}

const std::vector<metric>& all_metrics() {
  static const auto made = [] {
    metric_table all;
    add_gauges(all);
    add_counters(all);
    add_reactors(all);
    add_hops(all);
    add_waiting(all);
    add_storage(all);
    add_backup_metrics(all.rows);
    add_upgrade_metrics(all.rows);
    add_site_metrics(all.rows);
    add_cluster(all);
    add_group_metrics(all.rows);
    add_rule_metrics(all.rows);
    add_backend_metrics(all.rows);
    add_login_metrics(all.rows);
    add_tenant_metrics(all.rows);
    add_device_metrics(all.rows);
    add_process(all);
    return std::move(all.rows);
  }();
  return made;
}

std::string print(double value) {
  constexpr double exact = 9'007'199'254'740'992.0; // 2^53
  if (std::trunc(value) == value && std::abs(value) <= exact)
    return fmt::format("{}", static_cast<std::int64_t>(value));
  return fmt::format("{}", value);
}

std::string prometheus_text(const observation& of) {
  std::string text;
  std::vector<sample> samples;
  for (const auto& x : all_metrics()) {
    text += fmt::format("# HELP {} {}\n# TYPE {} {}\n", x.name, x.help, x.name,
                        to_string(x.type));
    samples.clear();
    x.read(of, samples);
    for (const auto& one : samples)
      if (one.labels.empty())
        text += fmt::format("{} {}\n", x.name, print(one.value));
      else
        text += fmt::format("{}{}{{{}}} {}\n", x.name, one.suffix, one.labels,
                            print(one.value));
  }
  return text;
}

std::string metrics_markdown() {
  std::string text =
    "# Metrics\n\n"
    "<!-- Generated by `troupe metrics docs`: do not edit. -->\n\n"
    "`GET /metrics` of the HTTP listener answers them in the text format of\n"
    "Prometheus, `troupe ctl metrics` lists them. Counters begin with 0 at "
    "the start\nof the process. The names of counters are EMQX's where they "
    "mean the same, with\n`troupe_` for `emqx_`.\n\n"
    "| metric | type | label | |\n|---|---|---|---|\n";
  for (const auto& x : all_metrics())
    text += fmt::format("| `{}` | {} | {} | {} |\n", x.name, to_string(x.type),
                        x.label.empty() ? "" : '`' + x.label + '`', x.help);
  return text;
}

} // namespace troupe::server
