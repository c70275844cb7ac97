#pragma once
// Revocation lists in a compact form, for clients whose handshake is over.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

struct ssl_st;

namespace troupe::net {

/// Hashes of the issuer's name and of the serial number. They are stored, so
/// they must not change; see docs/formats/devices.md.
struct certificate_id {
  std::uint64_t issuer = 0;
  std::uint64_t serial = 0;
};

/// What one CA has revoked.
struct revocation_list {
  std::int64_t issued_at_ms = 0;
  std::vector<std::uint64_t> serials{}; ///< hashes, ascending

  /// The newer list counts, and two of the same time are united.
  void merge(const revocation_list& other);
  /// Keeps the entries of both and the later time. This is for lists that may
  /// cover different certificates of one CA.
  void unite(const revocation_list& other);
};
/// By `certificate_id::issuer`.
using revocation_lists = std::map<std::uint64_t, revocation_list>;

bool is_listed(const revocation_lists& lists, const certificate_id& id);

/// Reads the lists in PEM text. Like a handshake, it ignores delta lists.
revocation_lists read_revocation_lists(const std::string& text);

/// The client's certificate and its intermediate CAs; empty without one.
std::vector<certificate_id> chain_of_client(const ssl_st* tls);
/// Stores the intermediate CAs in the next ticket, because a resumed session
/// has only the client's own certificate. @returns whether it has succeeded.
bool keep_chain_in_ticket(const ssl_st* tls);

} // namespace troupe::net
