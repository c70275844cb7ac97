#include "actors/clients/session.hpp"

#include "actors/clients/connection.hpp"
#include "actors/clients/inside_door.hpp"
#include "protocol/hash.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

protocol::client_session_options options_for(const connection& link,
                                             reactor& on,
                                             std::uint16_t receive_maximum) {
  const auto& limits = link.limits();
  protocol::client_session_options options;
  options.send_quota = std::min(limits.max_inflight, receive_maximum);
  options.queue_max = limits.max_mqueue_len;
  options.queue_bytes_max = limits.max_mqueue_bytes;
  options.queue_qos0 = limits.mqueue_store_qos0;
  if (link.version() == protocol::protocol_version::mqtt_5_0) {
    options.receive_maximum = limits.receive_maximum;
    options.awaiting_release_max = limits.max_awaiting_rel;
  }
  options.reuses_identifiers = on.shared().options.world.reuses_identifiers;
  return options;
}

} // namespace

session::session(caf::actor_config& config, reactor& on, setup&& from)
  : typed_pinned_actor(config, on),
    connection_(from.link),
    client_id_(std::move(from.client_id)),
    hash_(protocol::hash64(client_id_)),
    epoch_(from.epoch),
    self_(from.self),
    expiry_interval_(from.expiry_interval),
    version_(from.version),
    durable_(from.expiry_interval != 0 || from.resumed),
    bridge_(from.bridge),
    has_will_(from.has_will),
    has_user_(from.has_user) {
  rules_.configure(options_for(*connection_, on, from.receive_maximum));
  if (durable_)
    more().incarnation = from.incarnation;
  if (!from.former.empty())
    more().former = std::move(from.former);
  if (!is_inside(connection_->scope()))
    count(on.numbers().sessions, std::int64_t{1});
}

void session::limits_changed() {
  rules_.change_limits(options_for(*connection_, here(), 65'535));
}

std::string_view session::mounted(std::string_view topic,
                                  std::string& room) const {
  if (connection_->mount().empty() || topic.starts_with(reply_topics))
    return topic;
  return room.assign(connection_->mount()).append(topic);
}

void session::restore(const shard::session_record& from) {
  using in_flight = protocol::client_session::in_flight;
  auto& numbers = here().numbers();
  rules_.set_next_packet_identifier(from.next_packet_identifier);
  more().keeps = !from.kept.empty();
  std::vector<std::uint16_t> awaiting;
  for (const auto& x : from.awaiting_release)
    awaiting.push_back(x.packet_identifier);
  rules_.restore_awaiting_release(std::move(awaiting));
  for (const auto& x : from.cursors) {
    auto& progress = make_progress(x.shard);
    progress.taken = progress.reported = x.sequence;
    progress.catching_up = true;
  }
  for (const auto& x : from.subscriptions) {
    const auto options = pack(x.options);
    if (x.share_name.empty()) {
      add_to_index(here().shared().index.acquire(x.filter), options,
                   x.identifier, x.exclusive);
      if (x.held())
        here().for_each_shard_of(x.filter, [&](std::uint16_t shard) {
          make_progress(shard).catching_up = true;
        });
      continue;
    }
    auto& group = here().shared().index.join(x.share_name, x.filter,
                                             {self_, options, x.identifier});
    more().groups.push_back({&group, options, false, x.identifier});
    tell_shards_of(group, true, nullptr);
    if (here().shared().clustered())
      continue;
    here().for_each_shard_of(x.filter, [&](std::uint16_t shard) {
      here().to_shard(shard,
                      shard::group_online_command{x.share_name, x.filter});
    });
  }
  if (here().shared().clustered())
    for (auto& progress : extras_->progress)
      fetch_after_catch_up(progress);
  std::vector<in_flight> sent;
  for (const auto& x : from.kept) {
    count(numbers.resumed);
    shard::kept_message copy{x};
    copy.what.position = {}; // it is this session's own
    if (x.packet_identifier == 0)
      put_in_queue(std::move(copy.what));
    else
      sent.push_back(
        {std::move(copy.what), x.packet_identifier,
         x.released ? in_flight::state::released : in_flight::state::sent,
         false});
  }
  check_what_waits();
  begin_recovery(from.outbound, std::move(sent));
}

void session::fetch_after_catch_up(shard_progress& progress) {
  progress.fetching = true;
  auto fetch = [on = &here(), self = self_, shard = progress.shard] {
    if (auto* resumed = on->session_of(self))
      on->guarded(self, [&] {
        resumed->make_progress(shard).fetching = false;
        resumed->pump();
      });
  };
  here().after_catch_up(progress.shard, std::move(fetch));
}

void session::resume_delivery() {
  if (extras_ && extras_->recovering)
    return; // with `end_recovery`
  // [MQTT-4.4.0-1]: PUBREL at once, PUBLISH within the quota, by `pump`.
  rules_.for_each_in_flight([&](protocol::client_session::in_flight& x) {
    if (x.now == protocol::client_session::in_flight::state::released)
      connection_->send_ack(protocol::packet_type::pubrel, x.packet_identifier,
                            protocol::reason_code::success);
  });
  pump();
}

session::group_cursor_entry& session::group_cursor(const shared_group& group) {
  auto& cursors = more().group_cursors;
  for (auto& x : cursors)
    if (x.group == &group)
      return x;
  if (cursors.size() >= 64) // groups come and go; the oldest is forgotten
    cursors.erase(cursors.begin());
  cursors.push_back({&group, 0, false, {}});
  return cursors.back();
}

std::size_t session::subscription_count() const noexcept {
  auto all = subscriptions_.size();
  if (extras_)
    all += static_cast<std::size_t>(
      std::count_if(extras_->groups.begin(), extras_->groups.end(),
                    [](const auto& x) { return !x.left; }));
  return all;
}

std::vector<subscription_info> session::describe_subscriptions() const {
  std::vector<subscription_info> all;
  for (const auto& x : subscriptions_) {
    const auto entry = x.node->list(here().index()).at(x.slot);
    all.push_back({x.exclusive ? "$exclusive" : "", std::string{x.node->text()},
                   unpack(x.options), entry.identifier});
  }
  if (extras_)
    for (const auto& x : extras_->groups)
      if (!x.left)
        all.push_back({x.group->share_name,
                       std::string{x.group->filter->text()}, unpack(x.options),
                       x.identifier});
  return all;
}

} // namespace troupe::actors
