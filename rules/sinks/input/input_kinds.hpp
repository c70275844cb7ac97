#pragma once
// What FROM can name, and the columns of each: EMQX's names throughout.

#include "actors/routing/rule_event.hpp"
#include "devices/events.hpp"

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::rules::sinks {

/// Before `type:name` of a source.
inline constexpr std::string_view source_prefix = "$bridges/";

struct input_kind {
  std::optional<actors::rule_event> event; ///< nullopt: a message
  std::string_view topic;                  ///< `$events/client/connected`
  std::string_view name;                   ///< the column `event`
  std::string_view title_en;
  std::string_view title_zh;
  std::vector<std::string_view> columns;

  /// `client_connected`: of tests, and behind `$events/` the older name.
  std::string type() const;
  bool is_source() const { return topic.starts_with(source_prefix); }
  bool is_about_devices() const { return name.starts_with("device."); }
  bool is_about_receipts() const { return name.starts_with("receipt."); }
  bool is_about_audit() const { return name.starts_with("audit."); }
};

std::span<const input_kind> input_kinds();
const input_kind& message_kind();
/// The kind of `$bridges/type:name`; that of MQTT if the type has none.
const input_kind& source_kind(std::string_view subject = {});
/// @param subject  `origin::subject` of a stored copy.
const input_kind& kind_of_copy(std::string_view subject);

/// The texts of a FROM, by what they name.
struct inputs {
  /// @throws std::invalid_argument  one of them can never match.
  explicit inputs(std::span<const std::string> from);

  /// @param subject  a topic name, or `$bridges/type:name`.
  bool reads(const input_kind& kind, std::string_view subject) const;
  /// A rule gets these by holding their `devices::event_filter`.
  std::vector<devices::device_event> device_events() const;

  std::vector<std::string> topics;  ///< filters
  std::vector<std::string> sources; ///< filters below `source_prefix`
  actors::rule_events events = 0;
};

} // namespace troupe::rules::sinks
