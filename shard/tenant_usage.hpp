#pragma once
// What a shard stores below the tenants' prefixes, and how much more it may.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace troupe::shard {

/// The name of the tenant that a topic belongs to, if there is such a tenant.
inline std::string_view tenant_level(std::string_view topic) noexcept {
  const auto slash = topic.find('/');
  return topic.substr(0, slash == std::string_view::npos ? 0 : slash);
}

/// One tenant's retained and delayed messages in one shard.
struct tenant_usage {
  /// Includes the delayed messages that will be retained.
  std::uint64_t retained = 0;
  std::uint64_t delayed = 0;
  std::uint64_t bytes = 0; ///< of topics, payloads and properties
  // Earlier messages were stored before the counting began.
  std::uint64_t first_sequence = 0;
  std::uint64_t first_delayed = 0;

  friend bool operator==(const tenant_usage&, const tenant_usage&) = default;
};
using tenant_usages = std::map<std::string, tenant_usage, std::less<>>;

/// What one log entry may add for one tenant.
struct tenant_room {
  static constexpr std::uint64_t unlimited = ~std::uint64_t{0};
  std::uint64_t retained = unlimited; ///< messages on further topics
  std::uint64_t delayed = unlimited;
  bool fills_disk = false; ///< The tenant has its share, so nothing is stored.

  friend bool operator==(const tenant_room&, const tenant_room&) = default;
};
using tenant_rooms = std::map<std::string, tenant_room, std::less<>>;

/// Whether a message may be refused because of these rooms.
inline bool has_limit(const tenant_rooms& rooms) {
  return std::any_of(rooms.begin(), rooms.end(), [](const auto& entry) {
    return entry.second != tenant_room{};
  });
}

} // namespace troupe::shard
