#pragma once
// The header in which a balancer names its client: HAProxy's PROXY protocol,
// versions 1 (a line of text) and 2 (binary), as the receiver. Numbers of
// sections are those of HAProxy's proxy-protocol.txt.

#include "net/tcp.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>

namespace troupe::net {

/// Version 2, bytes behind the 16 fixed ones: more is refused, so that a
/// stranger cannot make us wait for 64 KiB.
constexpr std::size_t proxy_length_max = 4'096;
/// No header is longer, of either version, in bytes.
constexpr std::size_t proxy_header_max = 16 + proxy_length_max;

/// The header has not arrived wholly.
struct proxy_incomplete {
  /// Bytes that it has for certain, more than there are: a caller that reads up
  /// to so many takes nothing from behind the header (a TLS library reads from
  /// the socket itself), and needs a read or two for version 2.
  std::size_t size_min;
};

/// No header, or none that is accepted: the connection is to be closed without
/// an answer (section 2: there must be no guessing).
struct proxy_error {
  const char* what; ///< a fixed text for the log
};

/// The balancer's words about the client's TLS (PP2_TYPE_SSL, section 2.2.5).
struct proxy_tls {
  bool over_tls = false;               ///< the client came over TLS
  bool certificate_now = false;        ///< it showed one in this connection
  bool certificate_in_session = false; ///< or earlier in the TLS session
  /// The result of checking the certificate. 0: it was presented and is good.
  std::uint32_t verify_result = 0;
  /// Of the certificate's subject, UTF-8 without U+0000; empty: not told. Names
  /// the client only with `certificate_is_good`.
  std::string common_name;

  /// Whether the client proved its name with a certificate.
  bool certificate_is_good() const noexcept {
    return over_tls && (certificate_now || certificate_in_session)
           && verify_result == 0;
  }
};

/// A whole header.
struct proxy_header {
  std::size_t size = 0; ///< bytes of it: the rest is the client's
  /// The balancer speaks for itself (a health check), or for a client without
  /// an IP address: the socket's own addresses stay. Otherwise `source` and
  /// `destination` are there.
  bool is_local = false;
  std::optional<endpoint> source;      ///< the client
  std::optional<endpoint> destination; ///< that the client dialled
  std::optional<proxy_tls> tls;
};

using proxy_result = std::variant<proxy_incomplete, proxy_error, proxy_header>;

/// Reads the header at the front of a connection's first bytes. Refuses as soon
/// as the bytes show that they are none. Borrows `in` for the call only.
proxy_result proxy_parse(std::span<const std::uint8_t> in);

} // namespace troupe::net
