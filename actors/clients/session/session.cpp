#include "actors/clients/session/session.hpp"

#include "actors/clients/connection/client_link.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/delivery_accounts.hpp"
#include "actors/clients/session/delivery_packets.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <map>

namespace troupe::actors {

namespace {

protocol::client_session_options options_for(const client_link& link,
                                             client_reactor& on,
                                             std::uint16_t receive_maximum) {
  const auto& limits = link.limits();
  protocol::client_session_options options;
  options.send_quota = std::min(limits.max_inflight, receive_maximum);
  options.queue_max = limits.queue_length();
  options.queue_bytes_max = limits.queue_bytes();
  options.drops_at_length = limits.max_mqueue_len.has_value();
  options.drops_at_bytes = limits.max_mqueue_bytes.has_value();
  options.queue_qos0 = limits.mqueue_store_qos0;
  // MQTT 5 forbids it [MQTT-4.4.0-1].
  if (link.version() != protocol::protocol_version::mqtt_5_0)
    options.retry_interval_s = limits.retry_interval_s;
  options.reuses_identifiers = on.shared().options.world.reuses_identifiers;
  return options;
}

/// Only a client that CONNACK has told a Receive Maximum is held to any limit.
inbound_limits inbound_limits_of(const client_link& link) {
  if (link.version() != protocol::protocol_version::mqtt_5_0)
    return {};
  return {link.limits().receive_maximum, link.limits().max_awaiting_rel};
}

/// Asks the shards for the QoS 2 messages that were in flight before a crash.
void fetch_in_flight(
  const session_view& owner,
  std::map<std::uint16_t, std::vector<std::uint64_t>>&& wanted) {
  for (auto& [shard, sequences] : wanted) {
    shard::fetch_read read;
    read.client_id = owner.client_id;
    read.who = owner.self;
    read.limit = sequences.size();
    read.mount_size = owner.client.mount_size();
    read.only = std::move(sequences);
    owner.on.outboxes().to_shard(shard, std::move(read));
  }
}

} // namespace

session::session(caf::actor_config& config, client_reactor& on, setup&& from)
  : typed_pinned_actor(config, on),
    expiry_interval_(from.expiry_interval),
    connection_(from.link),
    hash_(protocol::hash64(from.client_id)),
    version_(from.version),
    durable_(from.expiry_interval != 0 || from.resumed),
    bridge_(from.bridge),
    has_will_(from.has_will),
    has_user_(from.has_user),
    publisher_(inbound_limits_of(*from.link), from.resumed),
    client_id_(std::move(from.client_id)),
    epoch_(from.epoch),
    self_(from.self) {
  rules_.configure(options_for(*connection_, on, from.receive_maximum));
  if (durable_)
    more().incarnation = from.incarnation;
  if (!from.resumed)
    publisher_.follow(*this, std::move(from.former));
  if (!is_inside(connection_->scope()))
    count(on.numbers().sessions, std::int64_t{1});
}

void session::confirm_claim(const shard::claim_granted& grant) {
  epoch_ = grant.epoch;
  publisher_.follow(*this, grant.former);
}

void session::release_unused_extras() noexcept {
  // Only durable sessions use `backlog` and `journal`.
  if (!extras_ || durable_ || reads_retained_)
    return;
  const auto& x = *extras_;
  if (x.requests.empty() && x.retained.held().empty() && x.rounds.empty()
      && !x.requests.has_prepared_routes() && x.streams.empty())
    extras_.reset();
}

void session::limits_changed() {
  rules_.change_limits(options_for(*connection_, here(), 65'535));
  subscriptions_.report_limits(here(), self_);
}

void session::restore(const shard::claim_granted& grant) {
  const auto& from = *grant.record;
  if (!grant.holds_applied)
    more().requests.doubt_holds();
  rules_.set_next_packet_identifier(from.next_packet_identifier);
  publisher_.restore(*this, from);
  publisher_.follow(*this, grant.former);
  auto& backlog = extras_->backlog;
  for (const auto& x : from.cursors)
    backlog.track(x.shard).resume_after(x.sequence);
  // A record that the only shard has granted knows nothing of its split.
  const bool may_precede_cut =
    here().was_switching(connection_->connected_at());
  if (may_precede_cut)
    backlog.track(0).fall_behind();
  for (const auto& x : from.former_backlogs)
    backlog.track(x.shard).fall_behind();
  for (const auto& x : from.subscriptions) {
    if (x.stream_cursor) {
      extras_->streams.restore(view(), x);
      continue;
    }
    const auto options = pack(x.options);
    if (x.share_name.empty()) {
      subscriptions_.subscribe(here(), *this, x.filter, options, x.identifier,
                               x.exclusive);
      if (x.held())
        here().for_each_source_of(x.filter, [&](std::uint16_t shard) {
          backlog.track(shard).fall_behind();
        });
      continue;
    }
    const auto joined = subscriptions_.join(here(), x.share_name, x.filter,
                                            {self_, options, x.identifier});
    tell_shards_of(here(), self_, *joined.group, true, nullptr);
    if (here().shared().clustered())
      continue;
    here().for_each_group_shard(x.filter, [&](std::uint16_t shard) {
      here().outboxes().to_shard(
        shard, shard::group_online_command{x.share_name, x.filter});
    });
  }
  if (extras_->requests.restore_sent(from.subscriptions))
    checkpoint_soon();
  if (from.owner_lost_at)
    extras_->resumed.set_owner_lost_at(*from.owner_lost_at);
  // A replica that lags would pass on messages from before the subscription.
  if (here().shared().clustered())
    backlog.for_each([&](shard_progress& x) {
      x.suspend_fetches();
      here().after_catch_up(
        x.shard(), [on = &here(), self = self_, shard = x.shard()] {
          if (auto* resumed = on->clients().session_of(self))
            on->clients().guarded(self, [&] {
              resumed->more().backlog.track(shard).resume_fetches();
              resumed->pump();
            });
        });
    });
  for (auto x : from.retained) {
    if (may_precede_cut)
      retained_reader::spread(x, here().shared().layout.map());
    extras_->retained.resume(new_token(), here().retained_counts(), x);
  }
  reads_retained_ = extras_->retained.scan_count() != 0;
  auto sent = extras_->writer.restore(from, [this](protocol::outbound&& x) {
    entered_queue(here(), *x.message);
    if (!extras_->retained.hold_restored(here().retained_counts(),
                                         here().dials().topic_keys, x))
      rules_.enqueue_accepted(std::move(x));
  });
  count(here().numbers().resumed, std::uint64_t{from.kept.size()});
  sender_.expect_waits();
  sender_.handle(send_event::acl_changed, rules_);
  fetch_in_flight(view(), extras_->journal.begin_recovery(rules_, from.outbound,
                                                          std::move(sent)));
}

bool session::bridge_gap(std::uint16_t shard, bool has_entries) {
  // Other shards forward these commands, so no entry of this node shows whether
  // their answers are lost or still to come.
  if (has_entries
      && ((extras_ && !extras_->requests.empty()) || publisher_.has_releases()))
    return false;
  if (durable_) {
    if (auto* progress = more().backlog.find(shard);
        progress != nullptr && has_entries) {
      progress->fall_behind();
      pump();
    }
    return true;
  }
  bool may_have_missed = false;
  for (const auto& one : subscriptions_.describe(here()))
    if (one.share_name.empty()
        && one.options.maximum_qos != protocol::qos::at_most_once)
      here().for_each_feed_of(one.filter, [&](std::uint16_t source) {
        may_have_missed = may_have_missed || source == shard;
      });
  return !may_have_missed;
}

void session::switch_shards() {
  publisher_.switch_shards(static_cast<std::uint16_t>(here().dials().shards));
  subscriptions_.switch_shards(here(), [this](std::uint16_t shard) {
    if (durable_)
      extras_->backlog.track(shard);
  });
  if (extras_) {
    extras_->requests.move_routes();
    extras_->retained.switch_shards(here().shared().layout.map());
  }
}

void session::follow_cut() {
  if (!reads_streams())
    return;
  checkpoint(); // The readers forget whether their cursors are saved.
  extras_->streams.follow_split();
  here().go_on_later([on = &here(), self = self_] { pump_session(*on, self); });
}

std::optional<std::uint64_t> session::awaited_answer() const {
  if (extras_ && !extras_->requests.empty())
    return std::uint64_t{1} << 62 | extras_->requests.oldest_token();
  return publisher_.awaited_answer();
}

void session::resume_delivery() {
  if (recovering())
    return; // until the last page has come
  // [MQTT-4.4.0-1]: PUBREL at once, PUBLISH within the quota, by `pump`.
  rules_.for_each_in_flight([&](protocol::client_session::in_flight& x) {
    if (x.now == protocol::client_session::in_flight::state::released)
      send_release(*connection_, rules_, x.packet_identifier);
  });
  pump();
}

} // namespace troupe::actors
