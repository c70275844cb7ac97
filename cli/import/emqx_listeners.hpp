#pragma once
// EMQX's listeners, whose settings mostly have the same names here.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

struct emqx_listener {
  std::string emqx_id; ///< such as "tcp:Devices"
  std::string id;      ///< its name here, such as "tcp:devices"
  std::string section; ///< such as "listeners.tcp.devices"
  std::string zone;
  const hocon_value* settings = nullptr; ///< null for an unmentioned default
  import_place at;

  const hocon_value* find(std::string_view key) const {
    return settings == nullptr ? nullptr : settings->find(key);
  }
  bool is_websocket() const { return id.starts_with("ws"); }
};

/// Whether `import_emqx_listeners` deals with this key of the section `mqtt`.
bool is_mqtt_identity_setting(std::string_view key);

/// What a value of `peer_cert_as_*` means behind a load balancer. A PROXY
/// header has only the common name, which EMQX also takes for `dn`.
std::string forwarded_certificate_part(const std::string& part);

/// Imports the listeners, including those that EMQX opens by default, but not
/// their authentication. A listener with a restriction that cannot be carried
/// over is closed.
/// @param conf  the whole configuration, which must outlive the result
/// @param file  the place of notes about defaults
std::vector<emqx_listener> import_emqx_listeners(import_draft& into,
                                                 const import_files& from,
                                                 const hocon_value& conf,
                                                 const std::string& file);

} // namespace troupe::cli
