#include "actors/devices/refusal_log.hpp"

#include <cstdlib>
#include <utility>

namespace troupe::actors {

void refusal_log::add(devices::timeline_note&& note) {
  const std::lock_guard lock(mutex_);
  if (notes_.size() < notes_max
      && noted_at_ms_.try_emplace(note.name, note.event.at_ms).second)
    notes_.push_back(std::move(note));
}

std::vector<devices::timeline_note> refusal_log::take(std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  // The wall clock may have been set back.
  std::erase_if(noted_at_ms_, [now_ms](const auto& noted) {
    return std::abs(now_ms - noted.second) >= interval_ms;
  });
  return std::exchange(notes_, {});
}

} // namespace troupe::actors
