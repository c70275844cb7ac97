#pragma once
// The section `[move]`, checked and with its secrets read.

#include "rules/connectors/mqtt/emqx_api.hpp"
#include "rules/connectors/mqtt/mqtt_client.hpp"

namespace troupe::config {
struct move_link;
} // namespace troupe::config

namespace troupe::rules::sinks {
struct definition;
} // namespace troupe::rules::sinks

namespace troupe::server {

/// The ID of the link's connector, action and source.
inline constexpr std::string_view link_id = "mqtt:troupe-move";
/// The ID of the link's rule.
inline constexpr std::string_view link_rule_id = link_id.substr(5);

struct link_options {
  /// For `mqtt_client`, with MQTT 5. The link skips a message at the other
  /// broker whose last user property `origin_name` is `mqtt.origin`.
  rules::connectors::mqtt_options mqtt;
  net::drivers::http_options api; ///< for `emqx_api`
  std::vector<std::string> topics;

  /// Whether a client of the other broker belongs to the link. Whoever connects
  /// there for the move begins its own client ID with `mqtt.clientid_prefix`
  /// and a dash.
  bool is_own_client(std::string_view client_id) const {
    return client_id.starts_with(mqtt.clientid_prefix + '-');
  }
  /// The source answers the messages on this topic of the other broker.
  std::string probe_topic() const { return '$' + mqtt.origin + "/probe"; }
};

/// Whether a topic can match both filters.
bool filters_overlap(std::string_view a, std::string_view b);

/// Reads files, but connects to nothing.
/// @returns null without `move.server`.
/// @throws std::runtime_error  names the wrong setting.
std::shared_ptr<const link_options>
link_options_of(const config::move_link& settings);

/// Adds the link's connector, action, source and rule to those of the file.
/// @throws std::runtime_error
void add_link_definitions(const config::move_link& settings,
                          std::vector<rules::sinks::definition>& to);

} // namespace troupe::server
