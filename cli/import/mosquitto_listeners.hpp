#pragma once
// Mosquitto's listeners: their addresses, TLS and WebSocket settings.

#include "cli/import/mosquitto_conf.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

/// A listener of this broker. One of Mosquitto becomes two if it serves both
/// IPv4 and IPv6.
struct named_listener {
  const mosquitto_listener* from;
  std::string kind; ///< such as "tcp"
  std::string name;

  std::string id() const { return kind + ':' + name; }
  std::string section() const { return "listeners." + kind + '.' + name; }
  std::string key(std::string_view of) const {
    return section() + '.' + std::string{of};
  }
  /// Whether the certificate is the login, so that no password is checked.
  bool names_by_certificate() const;
};

/// A listener with a restriction that cannot be carried over is closed.
/// @param conf  must outlive the result
/// @param main  the main file, for what no line says
std::vector<named_listener>
import_mosquitto_listeners(import_draft& into, const import_files& from,
                           const mosquitto_conf& conf,
                           const import_place& main);

} // namespace troupe::cli
