#pragma once
// What EMQX 4 and 5 accept from clients and their proxies without any setting.

#include "cli/import/emqx_listeners.hpp"

namespace troupe::cli {

/// Lets the listener accept the firmware that EMQX has accepted.
/// @param section      such as "listeners.tcp.default"
/// @param strict_mode  EMQX's setting for the listener's zone, or null
void import_emqx_leniency(import_draft& into, const std::string& section,
                          const import_place& at,
                          const hocon_value* strict_mode);

/// Imports the settings `websocket.proxy_*` of a WebSocket listener.
void import_emqx_proxies(import_draft& into, const emqx_listener& listener);

} // namespace troupe::cli
