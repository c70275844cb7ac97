#pragma once
// Shadow documents, and the requests that read and change them.

#include "devices/schema_check.hpp"
#include "devices/topics.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

inline constexpr std::size_t named_shadows_max = 16;
/// The limit of `shadow::state`.
inline constexpr std::size_t shadow_state_bytes_max = 8'192;
/// A larger request is refused unread, so the refusal lacks its `clientToken`.
inline constexpr std::size_t shadow_request_bytes_max = 131'072;

struct shadow {
  std::uint64_t version = 0;
  /// A JSON object with `desired` and `reported`, unless they are empty.
  std::string state{};
  std::string metadata{}; ///< a JSON object that mirrors `state`

  friend bool operator==(const shadow&, const shadow&) = default;
};

/// A request with all that its result depends on. Everything is borrowed.
struct shadow_request {
  device_topic topic{};
  std::string_view payload{};
  std::int64_t now_s = 0;
  bool throttled = false;
  bool device_exists = true;
  const shadow* current = nullptr; ///< null: there is none
  /// Without `current`, the version after which a new shadow goes on counting.
  std::uint64_t last_version = 0;
  /// False if a new shadow would exceed `named_shadows_max`.
  bool has_room = true;
  // They check a section after the merge, and are null without a schema.
  const schema_check* reported_schema = nullptr;
  const schema_check* desired_schema = nullptr;
};

struct shadow_result {
  std::uint16_t code = 200; ///< or the code of the refusal
  /// In the order of their publication. The first is `accepted` or `rejected`.
  std::vector<answer> answers{};
  std::optional<shadow> updated{};
  bool deleted = false;
  /// The members of `desired` that the request has changed, with ", " between.
  std::optional<std::string> desired_changes{};
};

/// Every replica calls this, also when it replays its log. It must not throw
/// for any payload, and a change of its result needs a cluster version.
shadow_result handle_shadow_request(const shadow_request& request);

} // namespace troupe::devices
