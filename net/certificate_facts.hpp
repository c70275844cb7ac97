#pragma once
// What operators are told about a client's certificate.

#include <cstdint>
#include <string>
#include <string_view>

struct x509_st;

namespace troupe::net {

struct certificate_facts {
  std::string fingerprint{}; ///< SHA-256 in lower-case hex
  std::string issuer{};      ///< RFC 2253
  std::string serial{};      ///< in upper-case hex, as `openssl x509` prints it
  std::int64_t expires_at_ms = 0; ///< since 1970, and at most the year 2200

  friend bool operator==(const certificate_facts&,
                         const certificate_facts&) = default;
};

/// The certificate that has failed a handshake.
struct refused_certificate {
  std::string text{}; ///< says why, and names the subject
  /// Whether a trusted CA has signed it. Only then are the other members set.
  bool is_authentic = false;
  std::string_view reason{}; ///< a fixed word, such as `certificate_expired`
  std::string common_name{};
  certificate_facts facts{};
};

certificate_facts facts_of_certificate(const x509_st& certificate);
/// The last CN of the subject; empty if there is none.
std::string common_name_of(const x509_st& certificate);
std::string fingerprint_of(const x509_st& certificate);

} // namespace troupe::net
