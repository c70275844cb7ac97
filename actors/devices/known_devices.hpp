#pragma once
// The devices that one connection has looked up lately.

#include "actors/devices/topic_access.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::actors {

/// A cache that saves a busy gateway or application one query for each message.
/// It belongs to one reactor.
class known_devices {
public:
  using time_point = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::seconds lifetime{1};
  static constexpr std::size_t entries_max = 256;

  /// A lookup has shown that the client is the gateway of some device.
  bool has_found_own = false;

  /// Returns null unless the device was looked up within `lifetime`.
  const device_registration* find(std::string_view name, time_point now) const {
    const auto found = entries_.find(name);
    return found != entries_.end() && now < found->second.expires_at
             ? &found->second.registration
             : nullptr;
  }

  /// @returns false if a lookup of this name is under way already.
  bool begin_lookup(std::string_view name) {
    return !std::exchange(entry_for(name).is_pending, true);
  }

  void store(std::string_view name, device_registration registration,
             time_point now) {
    entry_for(name) = {std::move(registration), now + lifetime, false};
  }

private:
  struct entry {
    device_registration registration{};
    time_point expires_at = time_point::min();
    bool is_pending = false;
  };

  entry& entry_for(std::string_view name) {
    if (const auto found = entries_.find(name); found != entries_.end())
      return found->second;
    if (entries_.size() >= entries_max)
      std::erase_if(entries_,
                    [](const auto& known) { return !known.second.is_pending; });
    return entries_[std::string{name}];
  }

  std::map<std::string, entry, std::less<>> entries_;
};

} // namespace troupe::actors
