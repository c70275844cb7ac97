#include "shard/devices/device_registry.hpp"

#include "base/features/registry.hpp"
#include "base/replayed_features.hpp"
#include "devices/rotation.hpp"
#include "devices/timeline_events.hpp"
#include "devices/topics.hpp"

namespace troupe::shard {

void device_registry::want(const devices::put_devices& change, row_wants& to) {
  publisher_.want_event(devices::device_event::changed, to);
  for (const auto& write : change.items) {
    if (write.expected_id == 0) {
      if (context_.options.in_cluster)
        sessions_.want(write.name, to);
      table_.want(write.name, to);
    } else {
      want_existing(write.name, to);
    }
    table_.want_counts(write.settings, to);
    // Later commands of the entry know only the device's earlier kind.
    kinds_.want(write.settings.kind, to);
  }
}

void device_registry::want(const devices::delete_devices& change,
                           row_wants& to) {
  publisher_.want_event(devices::device_event::changed, to);
  for (const auto& deletion : change.items)
    want_existing(deletion.name, to);
}

void device_registry::want_existing(const std::string& name, row_wants& to) {
  if (context_.options.in_cluster)
    sessions_.want(name, to);
  const auto device = table_.want_and_peek(name, to);
  if (!device)
    return;
  table_.want_counts(device->settings, to);
  if (!device->open_jobs.empty())
    executions_.want(name, {}, to);
}

devices::outcome device_registry::apply(const devices::device_write& write,
                                        time_point now) {
  using devices::outcome;
  if (!devices::is_device_name(write.name)
      || (devices::is_dotted_name(write.name)
          && !context_.has(base::features::dotted_names))
      || shard_of(write.name, context_.options.shards)
           != context_.options.shard)
    return outcome::conflict;
  const auto before = table_.find(write.name);
  if (write.expected_id == 0) {
    if (before)
      return outcome::exists;
    create(write, now);
    return outcome::done;
  }
  if (!before)
    return outcome::not_found;
  if (before->id != write.expected_id
      || before->version != write.expected_version)
    return outcome::conflict;
  if (before->settings == write.settings)
    return outcome::unchanged;
  update(*before, write.settings, now);
  return outcome::done;
}

void device_registry::create(const devices::device_write& write,
                             time_point now) {
  devices::device created;
  created.name = write.name;
  created.id = created.login_version = ++rows_.change_totals().last_number;
  created.version = 1;
  created.created_at_ms = created.updated_at_ms = rows_.wall_ms(now);
  created.settings = write.settings;
  // A client with this name has not shown a credential of the device.
  disconnect(created);
  table_.replace(nullptr, &created);
  publisher_.publish_event(devices::device_event::changed, created, now,
                           "created");
}

void device_registry::update(const devices::device& before,
                             const devices::device_settings& settings,
                             time_point now) {
  auto after = before;
  after.settings = settings;
  after.updated_at_ms = rows_.wall_ms(now);
  ++after.version;
  if (devices::invalidates_logins(before.settings, settings)) {
    after.login_version = ++rows_.change_totals().last_number;
    disconnect(before);
  }
  if ((!before.settings.enabled || !settings.enabled)
      && context_.has(base::features::only_enabled_missing))
    reset_missing(after, now);
  if (before.settings.tenant != settings.tenant) {
    // The new tenant must not see the old one's job documents and events.
    executions_.remove_all(after, now);
    after.id = after.login_version;
    timeline_.erase_all(after);
  }
  timeline_.add(after, devices::event_of_change(before.settings, settings),
                now);
  table_.replace(&before, &after);
  if (before.settings.gateway.empty() && !settings.gateway.empty())
    executions_.follow_gateway(after, now);
  publisher_.publish_event(devices::device_event::changed, after, now,
                           "updated");
}

devices::outcome
device_registry::apply(const devices::device_deletion& deletion,
                       time_point now) {
  auto device = table_.find(deletion.name);
  if (!device)
    return devices::outcome::not_found;
  if ((deletion.expected_id != 0 && device->id != deletion.expected_id)
      || (deletion.expected_version != 0
          && device->version != deletion.expected_version))
    return devices::outcome::conflict;
  disconnect(*device);
  executions_.remove_all(*device, now);
  shadows_.erase_all(*device);
  timeline_.erase_all(*device);
  table_.replace(&*device, nullptr);
  publisher_.publish_event(devices::device_event::changed, *device, now,
                           "deleted");
  return devices::outcome::done;
}

void device_registry::reset_missing(devices::device& subject,
                                    time_point now) const {
  auto& presence = subject.presence;
  const std::int64_t after_s =
    kinds_.find(subject.settings.kind).missing_after_s;
  const bool is_expected =
    subject.settings.enabled && after_s != 0
    && presence.status == devices::presence_status::offline;
  presence.missing = false;
  presence.set_timer(is_expected ? rows_.stored_ms(now) + after_s * 1'000 : 0,
                     false);
}

void device_registry::disconnect(const devices::device& subject) {
  // A tenant can register the name of another tenant's connected client.
  const auto& tenant = subject.settings.tenant;
  if (!context_.options.in_cluster)
    context_.effects.revoke_owner(subject.name, tenant);
  else if (const auto* session = sessions_.find(subject.name);
           session != nullptr && session->owner
           && belongs_to(session->user, tenant))
    context_.effects.revoke(session->owner);
}

} // namespace troupe::shard
