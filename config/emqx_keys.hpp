#pragma once
// What the settings of EMQX 5 and 6 mean here, for the API and the import.

#include <string>
#include <string_view>
#include <vector>

namespace troupe::config {

/// Stands for the section of any listener at the start of a key.
inline constexpr std::string_view any_listener = "listener.";

/// A setting of this broker that one of EMQX becomes.
struct emqx_assignment {
  std::string key; ///< `listeners.*.NAME` means that setting of each listener.
  std::string value;
  /// It applies only if nothing else sets the key.
  bool is_fallback = false;
};

struct emqx_meaning {
  /// If false, the key and the value are to be read as this broker's own.
  bool is_known = false;
  /// Empty if this broker behaves so anyway, or if no client would notice.
  std::vector<emqx_assignment> settings{};
  /// What to do instead, if this broker cannot honour the value.
  std::string_view refusal{};

  bool needs_nothing() const {
    return is_known && settings.empty() && refusal.empty();
  }
};

/// @param key    such as `mqtt.await_rel_timeout` or `listener.acceptors`
/// @param value  without quotes; the items of a list are joined with commas
emqx_meaning meaning_in_emqx(std::string_view key, std::string_view value);

} // namespace troupe::config
