#pragma once
// The certificates, CAs and revocation lists that this node uses.

#include "actors/options/listener_options.hpp"
#include "config/sections.hpp"
#include "rules/sinks/definitions/definition.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::net {
class crl_store;
class tls_context;
} // namespace troupe::net

namespace troupe::server {

class backend_set;

struct used_certificate {
  /// The `used_by` of the certificates for the links between nodes.
  static constexpr std::string_view of_cluster = "cluster";

  std::string used_by; ///< such as `listener ssl:default`
  /// `certificate`, `issuer` for the rest of its chain, `ca` if trusted, or
  /// `crl`.
  std::string_view kind;
  std::string file;               ///< or the URL of a revocation list
  std::string subject;            ///< of a revocation list, its CA
  std::int64_t expires_at_ms = 0; ///< Unix time
  /// A revocation list often lasts only days, so its warning must begin later.
  std::int64_t warning_max_ms = std::numeric_limits<std::int64_t>::max();

  bool is_crl() const { return kind == "crl"; }
  bool expires_soon(std::int64_t now_ms,
                    std::chrono::milliseconds warning) const {
    return expires_at_ms - now_ms
           <= std::min<std::int64_t>(warning.count(), warning_max_ms);
  }
};

/// Each file is read when its user loads it, and not again. A file that was
/// renewed but is not in force therefore keeps its old date. One thread.
class certificate_list {
public:
  /// Reads the files that a start and a reload put in force, except for those
  /// of MQTT listeners.
  /// @param https  null if no listener uses `https.ssl_options`.
  void read_settings(const config::settings& settings,
                     const net::tls_context* https);
  void read_listeners(const config::settings& settings,
                      const std::vector<actors::listener_options>& listeners);
  /// Reads the files of the connectors, schema registries and back ends that
  /// have changed since the last call.
  void follow(const actors::record_board& records, const backend_set& backends);

  /// The one that expires first comes first.
  std::vector<used_certificate> all() const;

private:
  using certificates = std::vector<used_certificate>;

  /// By `used_by`. Downloads change them, so they are read at each call.
  std::map<std::string, std::shared_ptr<const net::crl_store>> crls_;
  certificates of_settings_;
  certificates of_listeners_;
  certificates of_backends_;
  std::vector<boost::json::object> backend_definitions_;
  rules::sinks::definition_tracker tracker_;
  std::map<std::string, certificates> of_definitions_; ///< by `used_by`
};

} // namespace troupe::server
