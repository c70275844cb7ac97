#include "net/revocation_lists.hpp"

#include "base/ascii.hpp"
#include "net/pem_files.hpp"
#include "net/revocation_scope.hpp"
#include "protocol/hash.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>

namespace troupe::net {

namespace {

/// Names are compared without regard to case (RFC 5280, section 7.1).
std::uint64_t hash_of_issuer(const X509_NAME& name) {
  return issuer_bits(protocol::hash64(base::lower_case(print_name(name))));
}

certificate_id revocation_id_of(const X509* certificate) {
  return {hash_of_issuer(*X509_get_issuer_name(certificate)),
          protocol::hash64(bytes_in(*X509_get0_serialNumber(certificate)))};
}

/// A CA has a list for each of its keys and distribution points. A list
/// supersedes only those with the same scope.
std::uint64_t scope_of_list(const X509_CRL* list) {
  std::string scope;
  for (const int extension :
       {NID_authority_key_identifier, NID_issuing_distribution_point})
    if (const int at = X509_CRL_get_ext_by_NID(list, extension, -1); at >= 0)
      scope += bytes_in(*X509_EXTENSION_get_data(X509_CRL_get_ext(list, at)));
  return scope_bits(protocol::hash64(scope));
}

std::vector<certificate_id> intermediates_in_ticket(SSL_SESSION* session) {
  void* kept = nullptr;
  std::size_t size = 0;
  SSL_SESSION_get0_ticket_appdata(session, &kept, &size);
  std::vector<certificate_id> ids(size / sizeof(certificate_id));
  if (!ids.empty())
    std::memcpy(ids.data(), kept, ids.size() * sizeof(certificate_id));
  return ids;
}

std::vector<certificate_id> intermediates_of_client(const SSL* tls) {
  const auto* chain = SSL_get0_verified_chain(tls);
  if (chain == nullptr)
    return intermediates_in_ticket(SSL_get_session(tls));
  std::vector<certificate_id> ids;
  for (int i = 1; i + 1 < sk_X509_num(chain); ++i)
    ids.push_back(revocation_id_of(sk_X509_value(chain, i)));
  return ids;
}

} // namespace

void revocation_list::merge(const revocation_list& other) {
  if (other.issued_at_ms > issued_at_ms)
    *this = other;
  else if (other.issued_at_ms == issued_at_ms)
    unite(other);
}

void revocation_list::unite(const revocation_list& other) {
  std::vector<std::uint64_t> both;
  std::set_union(serials.begin(), serials.end(), other.serials.begin(),
                 other.serials.end(), std::back_inserter(both));
  serials = std::move(both);
  issued_at_ms = std::max(issued_at_ms, other.issued_at_ms);
}

bool is_listed(const revocation_lists& lists, const certificate_id& id) {
  for (auto at = lists.lower_bound(id.issuer);
       at != lists.end() && issuer_bits(at->first) == id.issuer; ++at)
    if (std::binary_search(at->second.serials.begin(), at->second.serials.end(),
                           id.serial))
      return true;
  return false;
}

std::uint64_t key_of_list(const X509_CRL* list) {
  return hash_of_issuer(*X509_CRL_get_issuer(list)) | scope_of_list(list);
}

revocation_list compact_form_of(X509_CRL* list) {
  revocation_list compact{unix_ms_of(X509_CRL_get0_lastUpdate(list))};
  const auto* entries = X509_CRL_get_REVOKED(list);
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
    compact.serials.push_back(protocol::hash64(bytes_in(
      *X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i)))));
  std::sort(compact.serials.begin(), compact.serials.end());
  return compact;
}

std::vector<certificate_id> chain_of_client(const SSL* tls) {
  const auto* own = SSL_get0_peer_certificate(tls);
  if (own == nullptr)
    return {};
  auto ids = intermediates_of_client(tls);
  ids.push_back(revocation_id_of(own));
  return ids;
}

std::vector<certificate_id> chain_of_ticket(SSL_SESSION* session) {
  auto ids = intermediates_in_ticket(session);
  if (const auto* own = SSL_SESSION_get0_peer(session))
    ids.push_back(revocation_id_of(own));
  return ids;
}

bool keep_chain_in_ticket(const SSL* tls) {
  const auto ids = intermediates_of_client(tls);
  return ids.empty()
         || SSL_SESSION_set1_ticket_appdata(SSL_get_session(tls), ids.data(),
                                            ids.size() * sizeof(certificate_id))
              == 1;
}

} // namespace troupe::net
