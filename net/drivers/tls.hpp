#pragma once
// The settings of TLS that all connectors and back ends have.

#include "net/drivers/settings.hpp"

#include <memory>

struct ssl_ctx_st;

namespace troupe::net::drivers {

inline constexpr auto tls_settings = joined(
  std::to_array<setting>({
    {"ssl.enable", setting::kind::boolean,
     "Connect with TLS. Any other setting of ssl makes this the default.",
     "false"},
    {"ssl.verify", setting::kind::text,
     "Whether the server's certificate and its name are verified.",
     R"("verify_peer")", false, "verify_peer|verify_none"},
    {"ssl.cacertfile", setting::kind::text,
     "PEM file of the CAs to trust instead of the system's."},
    {"ssl.certfile", setting::kind::text,
     "PEM file of the certificate to show to the server."},
    {"ssl.keyfile", setting::kind::text, "PEM file of its key, not encrypted."},
    {"ssl.server_name_indication", setting::kind::text,
     "The name in the server's certificate, if it is not the host's."},
  }),
  ignored("ssl.versions", "ssl.ciphers", "ssl.depth", "ssl.reuse_sessions",
          "ssl.secure_renegotiate", "ssl.log_level", "ssl.hibernate_after",
          "ssl.middlebox_comp_mode", "ssl.partial_chain", "ssl.cacerts",
          "ssl.user_lookup_fun"));

struct tls_options {
  bool enable = false;
  bool verify = true; ///< the certificate and the name in it
  // Empty: not given.
  std::string cacertfile{};
  std::string certfile{};
  std::string keyfile{};
  std::string server_name{};
  /// The above as OpenSSL takes it, but for the name; null unless `enable`.
  std::shared_ptr<ssl_ctx_st> context{};
};

/// @param checked  may also be made by hand, without `ssl.enable` and defaults.
/// @param implied  TLS is on whatever `ssl.enable` says: the address asks for
/// it.
/// @throws bad_setting  a file cannot be read or used.
tls_options tls_options_of(const boost::json::object& checked,
                           bool implied = false);

} // namespace troupe::net::drivers
