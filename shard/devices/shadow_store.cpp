#include "shard/devices/shadow_store.hpp"

#include "shard/rules.hpp"

#include <algorithm>

namespace troupe::shard {

namespace {

std::string key_of_shadow(std::string_view device, std::string_view shadow) {
  return devices::row_key(devices::row_kind::shadow, device, shadow);
}

bool is_named_and_present(const devices::shadow_entry& entry) {
  return !entry.name.empty() && entry.deleted_version == 0;
}

bool is_named_and_deleted(const devices::shadow_entry& entry) {
  return !entry.name.empty() && entry.deleted_version != 0;
}

/// Whether at least `named_shadows_max` entries satisfy `is_counted`.
bool has_shadows_max(const devices::device& subject,
                     bool (*is_counted)(const devices::shadow_entry&)) {
  const auto& all = subject.shadows;
  return static_cast<std::size_t>(
           std::count_if(all.begin(), all.end(), is_counted))
         >= devices::named_shadows_max;
}

/// The version after which a shadow that does not exist goes on counting.
std::uint64_t last_shadow_version(const devices::device& subject,
                                  std::string_view name) {
  for (const auto& entry : subject.shadows)
    if (entry.name == name)
      return entry.deleted_version;
  return name.empty() ? 0 : subject.shadow_version_floor;
}

/// A device that keeps deleting shadows with new names must not grow. The floor
/// keeps the versions of forgotten shadows from repeating.
void note_shadow(devices::device& subject, std::string_view name,
                 std::uint64_t deleted_version) {
  auto& all = subject.shadows;
  std::erase_if(all, [name](const auto& entry) { return entry.name == name; });
  if (deleted_version != 0 && !name.empty()
      && has_shadows_max(subject, is_named_and_deleted)) {
    const auto oldest =
      std::find_if(all.begin(), all.end(), is_named_and_deleted);
    subject.shadow_version_floor =
      std::max(subject.shadow_version_floor, oldest->deleted_version);
    all.erase(oldest);
  }
  all.push_back({std::string{name}, deleted_version});
}

} // namespace

bool shadow_store::want(const devices::device_topic& topic, row_wants& to) {
  rows_.want(key_of_shadow(topic.device, topic.subject), to);
  const auto device = table_.want_and_peek(topic.device, to);
  if (device)
    kinds_.want(device->settings.kind, to);
  return device && !device->open_jobs.empty();
}

devices::shadow_result shadow_store::handle(devices::device* subject,
                                            const devices::device_topic& topic,
                                            std::string_view payload,
                                            bool throttled, time_point now) {
  devices::shadow_request request{.topic = topic,
                                  .payload = payload,
                                  .now_s = rows_.wall_ms(now) / 1'000,
                                  .throttled = throttled,
                                  .device_exists = subject != nullptr};
  if (subject == nullptr)
    return devices::handle_shadow_request(request);
  const auto key = key_of_shadow(topic.device, topic.subject);
  const auto current = rows_.find<devices::shadow>(key);
  if (current) {
    request.current = &*current;
  } else {
    if (holds(rule::versions_outlive_shadows))
      request.last_version = last_shadow_version(*subject, topic.subject);
    request.has_room =
      topic.subject.empty() || !has_shadows_max(*subject, is_named_and_present);
  }
  const auto& kind = kinds_.find(subject->settings.kind);
  if (kind.reported_schema)
    request.reported_schema = &kind.reported_schema;
  if (kind.desired_schema)
    request.desired_schema = &kind.desired_schema;

  auto result = devices::handle_shadow_request(request);
  if (result.desired_changes
      && timeline_.add(*subject,
                       {.kind = devices::timeline_kind::desired_changed,
                        .subject = std::string{topic.subject},
                        .details = {{"keys", *result.desired_changes}}},
                       now))
    table_.save(*subject);
  if (result.updated) {
    if (!holds(rule::shadow_changes_are_stored))
      result.updated = devices::shadow{result.updated->version, "{}", "{}"};
    rows_.put(key, *result.updated);
    context_.effects.count_for_devices(devices::counter::shadow_updates);
    if (!current) {
      note_shadow(*subject, topic.subject, 0);
      table_.save(*subject);
    }
  } else if (result.deleted && current) {
    rows_.erase(key);
    note_shadow(*subject, topic.subject, current->version);
    table_.save(*subject);
  }
  return result;
}

void shadow_store::erase_all(const devices::device& subject) {
  for (const auto& entry : subject.shadows)
    if (entry.deleted_version == 0)
      rows_.erase_unread(key_of_shadow(subject.name, entry.name));
}

} // namespace troupe::shard
