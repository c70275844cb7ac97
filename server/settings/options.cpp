#include "server/settings/options.hpp"

#include "actors/clients/access/topic_rewrites.hpp"
#include "base/process_limits.hpp"
#include "config/auto_subscribe.hpp"
#include "server/devices/kind_sync.hpp"
#include "server/settings/listeners.hpp"

#include <algorithm>
#include <cmath>
#include <limits>

namespace troupe::server {

namespace {

/// Seconds of an interval that may be absent, as MQTT counts them.
std::uint32_t whole_seconds(std::optional<config::milliseconds> x) {
  if (!x)
    return std::numeric_limits<std::uint32_t>::max();
  const auto seconds =
    std::chrono::duration_cast<std::chrono::seconds>(*x).count();
  return static_cast<std::uint32_t>(std::min<std::int64_t>(
    seconds, std::numeric_limits<std::uint32_t>::max() - 1));
}

actors::mqtt_options mqtt_of(const config::settings& from) {
  const auto& x = from.mqtt;
  actors::mqtt_options to;
  to.idle_timeout = x.idle_timeout;
  to.max_packet_size = static_cast<std::uint32_t>(x.max_packet_size.count);
  to.max_clientid_len = x.max_clientid_len;
  to.max_topic_levels = x.max_topic_levels;
  to.max_topic_alias = x.max_topic_alias;
  to.max_topic_alias_bytes = x.max_topic_alias_bytes.count;
  to.max_connect_size = static_cast<std::uint32_t>(x.max_connect_size.count);
  to.max_topic_alias_out = x.max_topic_alias_out;
  to.empty_clientid_allowed = x.empty_clientid_allowed;
  to.receive_maximum = x.receive_maximum;
  to.max_inflight = x.max_inflight;
  if (x.retry_interval)
    to.retry_interval_s =
      static_cast<std::uint16_t>(whole_seconds(x.retry_interval));
  to.max_awaiting_rel =
    static_cast<std::uint16_t>(x.max_awaiting_rel.value_or(0));
  to.max_qos_allowed = x.max_qos_allowed;
  to.retain_available = x.retain_available;
  to.wildcard_subscription = x.wildcard_subscription;
  to.shared_subscription = x.shared_subscription;
  to.exclusive_subscription = x.exclusive_subscription;
  to.ignore_loop_deliver = x.ignore_loop_deliver;
  to.copy_per_subscription =
    static_cast<actors::copy_clients>(x.copy_per_subscription);
  to.strict_clientid_length_3_1 = x.strict_clientid_length_3_1;
  to.upgrade_qos = x.upgrade_qos;
  to.mqueue_store_qos0 = x.mqueue_store_qos0;
  to.offline_qos0 = x.offline_qos0 && x.mqueue_store_qos0;
  to.shared_subscription_strategy =
    static_cast<actors::share_strategy>(x.shared_subscription_strategy);
  if (x.shared_ack_timeout)
    to.shared_ack_timeout_s = whole_seconds(x.shared_ack_timeout);
  to.server_keepalive = x.server_keepalive.value_or(0);
  to.max_keepalive = x.max_keepalive.value_or(0);
  to.keepalive_multiplier = x.keepalive_multiplier;
  to.session_expiry_interval =
    x.session_expiry_interval
      ? shard::asked_interval(whole_seconds(x.session_expiry_interval))
      : shard::open_ended;
  to.max_session_expiry_interval =
    shard::asked_interval(whole_seconds(x.max_session_expiry_interval));
  to.session_owner_check = x.session_owner_check;
  to.message_expiry_interval = whole_seconds(x.message_expiry_interval);
  if (!x.max_mqueue_len.is_auto)
    to.max_mqueue_len = x.max_mqueue_len.limit.value_or(0);
  if (!x.max_mqueue_bytes.is_auto)
    to.max_mqueue_bytes =
      x.max_mqueue_bytes.limit.value_or(config::byte_size{}).count;
  to.max_subscriptions = x.max_subscriptions.value_or(0);
  to.response_information = x.response_information;
  for (const auto& entry : from.auto_subscribe.topics.tables)
    if (const auto subscription = config::read_auto_subscription(entry))
      to.auto_subscriptions.push_back(*subscription);
  if (const auto& entries = from.rewrite.rules.tables; !entries.empty()) {
    const auto rules = std::make_shared<actors::topic_rewrites>();
    for (const auto& entry : entries)
      (void)rules->add(entry); // `check_settings` refuses a bad one.
    to.rewrites = rules;
  }
  to.retainer_enable = from.retainer.enable;
  to.retainer_max_payload_size = from.retainer.max_payload_size.count;
  to.retainer_max_messages = from.retainer.max_retained_messages;
  to.retainer_expiry_s = whole_seconds(
    std::chrono::ceil<std::chrono::seconds>(from.retainer.msg_expiry_interval));
  to.delayed_enable = from.delayed.enable;
  to.acl_sees_delayed_prefix = from.auth_acl.sees_delayed_prefix;
  to.acl_sees_rewritten_filter = from.auth_acl.sees_rewritten_filter;
  to.delayed_max_messages = from.delayed.max_delayed_messages;
  to.stored_bytes_max =
    from.durable.max_bytes ? from.durable.max_bytes->count : 0;
  to.group_grace_s = whole_seconds(from.durable.group_grace);
  if (from.durable.max_age)
    to.stored_age_max =
      std::chrono::duration_cast<std::chrono::seconds>(*from.durable.max_age);
  return to;
}

} // namespace

actors::client_news_options client_news_of(const config::settings& from) {
  return {static_cast<actors::client_lines>(from.log.clients),
          from.sys_topics.client_connected, from.sys_topics.client_disconnected,
          static_cast<protocol::qos>(from.sys_topics.event_qos)};
}

actors::observation_options observation_of(const config::settings& from) {
  actors::observation_options to;
  to.overload.enable = from.overload.enable;
  const auto memory = from.overload.memory_limit
                        ? from.overload.memory_limit->count
                        : base::usable_memory();
  if (memory != 0) { // Otherwise, the system does not say.
    to.overload.node_bytes = std::min(to.overload.node_bytes, memory / 4);
    to.overload.free_places_bytes = memory / 4;
  }
  if (from.overload.node_bytes)
    to.overload.node_bytes = from.overload.node_bytes->count;
  to.overload.connection_bytes = from.overload.connection_bytes.count;
  to.overload.max_inflight_bytes = from.overload.max_inflight_bytes.count;
  to.overload.shed_part = from.overload.shed_part;
  to.max_handshakes = from.overload.max_handshakes;
  to.slow_subs.enable = from.slow_subs.enable;
  to.slow_subs.threshold = from.slow_subs.threshold;
  to.slow_subs.top = from.slow_subs.top;
  to.slow_subs.expire = from.slow_subs.expire;
  return to;
}

health_options health_options_of(const config::settings& from) {
  const auto& x = from.alarms;
  health_options to;
  to.files_high = x.files_high;
  to.memory_high = x.memory_high;
  to.certificate_expiry =
    std::chrono::duration_cast<std::chrono::hours>(x.certificate_expiry);
  to.queued_bytes = x.queued_bytes.count;
  to.blocked = x.blocked_connections;
  to.clock_jump = x.clock_jump;
  to.reactor_stall = x.reactor_stall;
  to.shard_busy = x.shard_busy;
  to.shard_busy_for = x.shard_busy_for;
  return to;
}

actors::node_options node_options_of(const config::settings& from) {
  return node_options_of(from, listeners_of(from));
}

actors::node_options
node_options_of(const config::settings& from,
                std::vector<actors::listener_options> listeners) {
  actors::node_options to;
  to.name = from.node.name;
  if (from.cluster.max_version != 0)
    to.max_version =
      static_cast<base::cluster_version>(from.cluster.max_version);
  to.mqtt = mqtt_of(from);
  auto& dials = to.actors;
  dials.reactors = from.node.reactors;
  dials.pin_reactors = from.node.pinning;
  dials.own_file_tables = from.node.own_file_tables;
  dials.worker_threads = from.node.worker_threads;
  dials.shards = std::max(from.shards.count, 1U); // see `shard_layout`
  dials.topic_keys = protocol::topic_keys{from.shards.topic_keys.texts};
  dials.read_buffer = from.actors.read_buffer.count;
  dials.read_budget = from.actors.read_budget.count;
  dials.flush_each_message = from.actors.flush == config::flush_policy::message;
  dials.idle_buffer_release =
    from.actors.idle_buffer_release.value_or(config::milliseconds{0});
  dials.sockets_per_turn = from.actors.sockets_per_turn;
  dials.bytes_per_turn = from.actors.bytes_per_turn.count;
  dials.credit = from.actors.credit;
  dials.wheel_tick = from.actors.wheel_tick;
  dials.log_commit_delay = from.shards.log_commit_delay;
  dials.batch_interval = from.shards.batch_interval;
  dials.order_wait = from.cluster.order_wait;
  dials.match_cache = from.actors.match_cache_entries;
  if (from.storage.enable) {
    auto& disk = to.storage.emplace();
    disk.directory = from.node.data_dir;
    disk.sync = from.durability.ack == config::ack_policy::quorum_fsync;
    disk.cache_bytes = from.storage.cache.count;
    disk.flush_interval = from.storage.flush_interval;
    disk.flush_bytes = from.storage.flush_size.count;
    disk.tail_bytes = from.storage.tail.count;
    disk.sweep_interval = from.storage.sweep_interval;
    disk.low_space = from.storage.low_space.count;
    disk.full_space = from.storage.full_space.count;
    disk.reserve = from.storage.reserve.count;
    disk.shares = {from.durable.client_share, from.durable.user_share,
                   from.durable.skip_over_share,
                   from.durable.reply_reserve.count};
    disk.max_clock_jump = from.durability.max_clock_jump;
  }
  to.trace_directory = std::filesystem::path{from.node.data_dir} / "trace";
  to.observation = observation_of(from);
  to.tenant_storage_percent =
    static_cast<std::uint64_t>(std::lround(from.durable.tenant_share * 100));
  to.stream_read_bytes = from.durable.stream_read_memory.count;
  to.stream_storage_percent =
    static_cast<std::uint64_t>(std::lround(from.durable.stream_share * 100));
  const auto rate = from.devices.request_rate.value_or(config::rate{});
  to.device_limits = {rate.count,
                      rate.per,
                      from.devices.max_open_jobs,
                      from.devices.job_retention,
                      from.devices.job_stall_timeout,
                      from.device_files.url_lifetime,
                      from.device_files.upload_rate.count,
                      from.device_files.max_total_size.count,
                      from.devices.import_max_size.count,
                      from.devices.receipt_retention,
                      from.devices.max_receipts};
  to.device_limits.renews_certificates = from.device_renewal.enable;
  to.compile_schema = &compile_shadow_schema;
  to.listeners = std::move(listeners);
  to.sys_message_interval =
    from.sys_topics.sys_msg_interval.value_or(config::milliseconds{0});
  to.sys_heartbeat_interval =
    from.sys_topics.sys_heartbeat_interval.value_or(config::milliseconds{0});
  return to;
}

std::uint64_t dead_letter_limit_of(const config::settings& from) {
  constexpr std::uint64_t in_memory_max = std::uint64_t{64} << 20;
  const auto& limit = from.durable.dead_letter_max_bytes;
  if (!limit)
    return from.storage.enable ? 0 : in_memory_max;
  return from.storage.enable
           ? limit->count
           : std::min<std::uint64_t>(limit->count, in_memory_max);
}

drain_request unattended_drain_of(const config::cluster& from) {
  return {.rate = from.drain_rate,
          .wait = from.drain_wait,
          .will_hold = std::chrono::ceil<std::chrono::seconds>(
            std::max(from.drain_will_hold, from.switch_will_hold))};
}

} // namespace troupe::server
