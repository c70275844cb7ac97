#include "net/revocation_lists.hpp"

#include "net/pem_files.hpp"
#include "protocol/hash.hpp"

#include <openssl/pem.h>

#include <algorithm>
#include <cstring>
#include <iterator>

namespace troupe::net {

namespace {

/// Names are compared without regard to case (RFC 5280, section 7.1).
std::uint64_t hash_of_issuer(const X509_NAME& name) {
  auto text = print_name(name);
  for (auto& letter : text)
    if (letter >= 'A' && letter <= 'Z')
      letter = static_cast<char>(letter - 'A' + 'a');
  return protocol::hash64(text);
}

certificate_id revocation_id_of(const X509* certificate) {
  return {hash_of_issuer(*X509_get_issuer_name(certificate)),
          protocol::hash64(bytes_in(*X509_get0_serialNumber(certificate)))};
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

std::vector<certificate_id> intermediates_of_client(const SSL* tls) {
  std::vector<certificate_id> ids;
  if (const auto* chain = SSL_get0_verified_chain(tls)) {
    for (int i = 1; i + 1 < sk_X509_num(chain); ++i)
      ids.push_back(revocation_id_of(sk_X509_value(chain, i)));
    return ids;
  }
  void* kept = nullptr;
  std::size_t size = 0;
  SSL_SESSION_get0_ticket_appdata(SSL_get_session(tls), &kept, &size);
  ids.resize(size / sizeof(certificate_id));
  if (!ids.empty())
    std::memcpy(ids.data(), kept, ids.size() * sizeof(certificate_id));
  return ids;
}

} // namespace

void revocation_list::merge(const revocation_list& other) {
  if (other.issued_at_ms > issued_at_ms) {
    *this = other;
  } else if (other.issued_at_ms == issued_at_ms) {
    std::vector<std::uint64_t> both;
    std::set_union(serials.begin(), serials.end(), other.serials.begin(),
                   other.serials.end(), std::back_inserter(both));
    serials = std::move(both);
  }
}

bool is_listed(const revocation_lists& lists, const certificate_id& id) {
  const auto found = lists.find(id.issuer);
  return found != lists.end()
         && std::binary_search(found->second.serials.begin(),
                               found->second.serials.end(), id.serial);
}

void read_revocation_lists(const std::string& file, revocation_lists& into) {
  const auto text = text_of(file);
  const auto input = bio_of(text);
  while (const std::unique_ptr<X509_CRL, openssl_free<X509_CRL_free>> list{
    PEM_read_bio_X509_CRL(input.get(), nullptr, nullptr, nullptr)}) {
    const auto has = [&list](int extension) {
      return X509_CRL_get_ext_by_NID(list.get(), extension, -1) >= 0;
    };
    if (has(NID_delta_crl))
      continue;
    auto added = compact_form_of(list.get());
    auto& known = into[hash_of_issuer(*X509_CRL_get_issuer(list.get()))];
    // Such a list may cover only a part of its CA's certificates.
    if (has(NID_issuing_distribution_point))
      known.issued_at_ms = added.issued_at_ms =
        std::max(known.issued_at_ms, added.issued_at_ms);
    known.merge(added);
  }
  ERR_clear_error();
}

std::vector<certificate_id> chain_of_client(const SSL* tls) {
  const auto* own = SSL_get0_peer_certificate(tls);
  if (own == nullptr)
    return {};
  auto ids = intermediates_of_client(tls);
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
