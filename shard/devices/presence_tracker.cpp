#include "shard/devices/presence_tracker.hpp"

#include "base/features/background.hpp"
#include "base/features/registry.hpp"
#include "devices/rotation.hpp"
#include "devices/timeline_events.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

constexpr const char* lost_node_reason = "node_down";

devices::timeline_event late_event(const devices::presence_change& change) {
  if (!change.online)
    return devices::event_of_disconnect({}, change.at_ms, change.detail);
  return devices::event_of_connect(
    {.connected_at_ms = change.at_ms, .address = change.detail});
}

} // namespace

std::optional<devices::device> presence_tracker::want(const std::string& name,
                                                      row_wants& to) {
  auto device = table_.want_and_peek(name, to);
  if (device) {
    device->name = name; // An outline lacks it.
    table_.want_counts(device->settings, to);
    kinds_.want(device->settings.kind, to);
  }
  return device;
}

void presence_tracker::want_events(row_wants& to) {
  publisher_.want_event(devices::device_event::online, to);
  publisher_.want_event(devices::device_event::offline, to);
  publisher_.want_event(devices::device_event::missing, to);
  publisher_.want_event(devices::device_event::changed, to);
}

bool presence_tracker::is_outdated(
  const devices::presence_change& change,
  const devices::device_presence& known) const {
  // A single node reports in order, but its rows may come from a cluster.
  if (context_.proposer == node_life::alone
      || !holds(rule::presence_keeps_order))
    return false;
  return change.online ? change.order <= known.order
                       : change.order < known.order;
}

bool presence_tracker::report(const devices::presence_change& change,
                              time_point now) {
  const auto before = table_.find(change.name);
  const bool is_current_login =
    before && devices::is_valid_login(*before, change.login_version);
  if (change.online && !is_current_login) {
    // The device was changed between the login and the claim of its session.
    context_.effects.revoke(
      connection_at(change.connection, context_.proposer));
    return false;
  }
  if (!change.online && change.order == 0
      && context_.proposer != node_life::alone) {
    // The connection ended before its claim was committed (ADR 28). It has no
    // epoch, so it counts only if no other connection is open or ended later.
    if (!is_current_login
        || before->presence.status == devices::presence_status::online
        || change.at_ms <= before->presence.disconnected_at_ms)
      return false;
    set_online(*before,
               {.login_version = change.login_version,
                .at_ms = change.at_ms,
                .detail = before->presence.address,
                .certificate = change.certificate},
               now);
    set_offline(*table_.find(change.name), change, now);
    return true;
  }
  if (!before)
    return false;
  if (is_outdated(change, before->presence)) {
    // The report of a later connection has overtaken this one.
    if (is_current_login)
      timeline_.apply({change.name, late_event(change)}, now);
    return false;
  }
  if (change.online)
    set_online(*before, change, now);
  else if (is_current_login
           || before->presence.status == devices::presence_status::online)
    set_offline(*before, change, now);
  else
    return false;
  return true;
}

bool presence_tracker::release_if_lost(const std::string& name,
                                       time_point now) {
  const auto before = table_.find(name);
  if (!before || before->presence.status != devices::presence_status::online
      || !is_lost(before->presence.node))
    return false;
  set_offline(*before,
              {.at_ms = rows_.wall_ms(now), .detail = lost_node_reason}, now);
  return true;
}

void presence_tracker::set_online(const devices::device& before,
                                  const devices::presence_change& change,
                                  time_point now) {
  auto after = before;
  auto& presence = after.presence;
  // A live node reports the end of the earlier connection later.
  if (presence.status == devices::presence_status::online)
    timeline_.add(
      after,
      is_lost(presence.node)
        ? devices::event_of_disconnect(presence, change.at_ms, lost_node_reason)
        : devices::event_of_connect(presence),
      now);
  presence.status = devices::presence_status::online;
  presence.missing = false;
  presence.set_timer(0, context_.has(base::features::lasting_timers));
  presence.connected_at_ms = change.at_ms;
  presence.address = change.detail;
  presence.order = std::max(presence.order, change.order);
  presence.node = {rows_.totals().generation,
                   static_cast<std::uint32_t>(context_.proposer)};
  note_credentials(before, after, change, now);
  table_.replace(&before, &after);
  if (after.version != before.version)
    publisher_.publish_event(devices::device_event::changed, after, now,
                             "updated");
  context_.effects.count_for_devices(devices::counter::presence_changes);
  publisher_.publish_event(devices::device_event::online, after, now);
}

void presence_tracker::note_credentials(const devices::device& before,
                                        devices::device& after,
                                        const devices::presence_change& change,
                                        time_point now) {
  after.certificate = change.certificate;
  if (before.certificate && after.certificate
      && before.certificate != after.certificate)
    timeline_.add(after,
                  {.kind = devices::timeline_kind::certificate,
                   .at_ms = change.at_ms,
                   .status = "used",
                   .details = devices::certificate_details(*after.certificate)},
                  now);
  if (!devices::settle_credential(after, change.login_version))
    return;
  ++after.version;
  after.updated_at_ms = rows_.wall_ms(now);
  timeline_.add(after,
                devices::event_of_change(before.settings, after.settings), now);
}

void presence_tracker::set_offline(const devices::device& before,
                                   const devices::presence_change& change,
                                   time_point now) {
  const std::int64_t missing_after_s =
    kinds_.find(before.settings.kind).missing_after_s;
  auto after = before;
  auto& presence = after.presence;
  presence.status = devices::presence_status::offline;
  presence.missing = false;
  presence.set_timer(
    missing_after_s == 0 ? 0 : rows_.stored_ms(now) + missing_after_s * 1'000,
    context_.has(base::features::lasting_timers));
  presence.disconnected_at_ms = change.at_ms;
  presence.disconnect_reason = change.detail;
  presence.order = std::max(presence.order, change.order);
  presence.node = {};
  const bool was_offline =
    before.presence.status == devices::presence_status::offline;
  if (!was_offline)
    timeline_.add(after,
                  devices::event_of_disconnect(before.presence, change.at_ms,
                                               change.detail),
                  now);
  table_.replace(&before, &after);
  if (was_offline)
    return;
  context_.effects.count_for_devices(devices::counter::presence_changes);
  publisher_.publish_event(devices::device_event::offline, after, now);
}

void presence_tracker::time_passed(const timer_key& due, time_point now) {
  const auto before = table_.find(due.of);
  if (!before || before->presence.armed_at_ms() != rows_.stored_ms(due.due))
    return;
  auto after = *before;
  if (after.presence.early_timer_ms != 0) { // The device has returned since.
    after.presence.set_timer(after.presence.timer_at_ms, false);
    table_.replace(&*before, &after);
    return;
  }
  after.presence.timer_at_ms = 0;
  // The kind may have lost its limit since the timer was set.
  after.presence.missing =
    kinds_.find(after.settings.kind).missing_after_s != 0
    && (after.settings.enabled
        || !context_.has(base::features::only_enabled_missing));
  if (after.presence.missing)
    timeline_.add(after, {.kind = devices::timeline_kind::missing}, now);
  table_.replace(&*before, &after);
  if (after.presence.missing)
    publisher_.publish_event(devices::device_event::missing, after, now);
}

void presence_tracker::restart() {
  if (!rows_.totals().nodes.empty())
    ++rows_.change_totals().generation;
}

bool presence_tracker::is_lost(const devices::node_run& node) const {
  return node.generation != rows_.totals().generation
         || (nodes_.is_over(node_life{node.life})
             && holds(rule::dead_nodes_have_no_devices));
}

std::vector<devices::node_run> presence_tracker::lost_nodes() const {
  std::vector<devices::node_run> lost;
  for (const auto& one : rows_.totals().nodes)
    if (is_lost(one.node))
      lost.push_back(one.node);
  return lost;
}

} // namespace troupe::shard
