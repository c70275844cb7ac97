#include "shard/devices/timeline_store.hpp"

#include "base/replayed_features.hpp"
#include "devices/topics.hpp"
#include "shard/state/shard_outbox.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <numeric>
#include <utility>

namespace troupe::shard {

namespace {

std::string key_of_event(std::string_view device, std::size_t ring,
                         std::uint64_t slot) {
  return devices::row_key(devices::row_kind::timeline, device,
                          std::to_string(ring) + '.' + std::to_string(slot));
}

/// Cuts between two UTF-8 characters.
void cut_event_text(std::string& text) {
  auto size = devices::timeline_event::text_bytes_max;
  if (text.size() <= size)
    return;
  while (size != 0 && (static_cast<unsigned char>(text[size]) & 0xC0U) == 0x80U)
    --size;
  text.resize(size);
}

void limit_event_size(devices::timeline_event& event) {
  for (auto* text :
       {&event.subject, &event.status, &event.reason, &event.address})
    cut_event_text(*text);
  while (event.details.size() > devices::timeline_event::details_max)
    event.details.erase(std::prev(event.details.end()));
  for (auto& detail : event.details)
    cut_event_text(detail.second);
}

} // namespace

bool timeline_store::add(devices::device& subject,
                         devices::timeline_event event, time_point now) {
  if (!context_.has(base::features::timelines))
    return false;
  auto& counts = subject.timeline;
  const auto ring = static_cast<std::size_t>(devices::ring_of(event.kind));
  const auto slot = counts[ring]++ % devices::timeline_ring_sizes[ring];
  event.number =
    std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
  if (event.at_ms == 0)
    event.at_ms = rows_.wall_ms(now);
  limit_event_size(event);
  rows_.overwrite(key_of_event(subject.name, ring, slot),
                  encode_device_row(event));
  return true;
}

void timeline_store::want(const devices::timeline_note& note, row_wants& to) {
  table_.want(note.name, to);
}

bool timeline_store::apply(const devices::timeline_note& note, time_point now) {
  auto subject = table_.find(note.name);
  if (!subject
      || (!note.tenant.empty() && note.tenant != subject->settings.tenant)
      || !add(*subject, note.event, now))
    return false;
  table_.save(*subject);
  return true;
}

void timeline_store::erase_all(devices::device& subject) {
  const auto counts = std::exchange(subject.timeline, {});
  for (std::size_t ring = 0; ring < counts.size(); ++ring) {
    const auto used =
      std::min(counts[ring], devices::timeline_ring_sizes[ring]);
    for (std::uint64_t slot = 0; slot < used; ++slot)
      rows_.erase_unread(key_of_event(subject.name, ring, slot));
  }
}

void forward_to_timeline(const shard_context& context, shard_outbox& outbox,
                         devices::timeline_note note) {
  if (!context.has(base::features::timelines)
      || !devices::is_device_name(note.name))
    return;
  const auto to = shard_of(note.name, context.options.shards);
  devices::note_events notes;
  notes.items.push_back(std::move(note));
  outbox.forward(to, device_command{std::make_shared<const devices::change>(
                       devices::change{std::move(notes)})});
}

} // namespace troupe::shard
