#pragma once
// SRV records of the DNS (RFC 2782), and addresses.

#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::server {

struct srv_record {
  std::string target; ///< without the last dot
  std::uint16_t port = 0;
};

/// The DNS does not answer; the text has the name, and who was asked.
class dns_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Asks a DNS server, and waits for it for some seconds.
class dns_client {
public:
  /// @param server  IPv4 address and port; empty: those that this machine asks.
  explicit dns_client(std::string server) : server_(std::move(server)) {}

  /// @param name  may lack the domain that this machine searches.
  /// @returns none if the name has other records only.
  /// @throws dns_error  also if there is no such name.
  std::vector<srv_record> services(const std::string& name) const;
  /// An address of a host, as in a URL: IPv6 in brackets. Empty: it has none.
  /// @throws dns_error
  std::string address(const std::string& name) const;

private:
  /// Calls `take` with each record of that type in the answer.
  /// @returns whether there is such a name.
  template <class Take>
  bool ask(const std::string& name, int type, Take&& take) const;
  /// @returns empty: there is none.
  std::string find_address(const std::string& name, int family) const;

  std::string server_;
};

} // namespace troupe::server
