#include "net/crl_store.hpp"

#include "base/wall_time.hpp"
#include "net/pem_files.hpp"
#include "net/revocation_scope.hpp"

#include <openssl/pem.h>

#include <algorithm>
#include <cassert>

namespace troupe::net {

namespace {

/// For a list without a next update. It is the year 2200, as in `time_of`.
constexpr std::int64_t crl_never_expires_ms = 7'258'118'400'000;

crl_facts facts_of_list(const X509_CRL* list, const std::string& source,
                        bool is_downloaded) {
  const auto* next = X509_CRL_get0_nextUpdate(list);
  return {source, is_downloaded, print_name(*X509_CRL_get_issuer(list)),
          unix_ms_of(X509_CRL_get0_lastUpdate(list)),
          next != nullptr ? unix_ms_of(next) : crl_never_expires_ms};
}

} // namespace

/// Like a handshake, it ignores delta lists.
std::vector<crl_store::list_ptr> crl_store::parse(const std::string& bytes) {
  std::vector<list_ptr> lists;
  if (auto* list = d2i_X509_CRL_bio(bio_of(bytes).get(), nullptr))
    lists.emplace_back(list, X509_CRL_free);
  const auto input = bio_of(bytes);
  while (auto* list =
           PEM_read_bio_X509_CRL(input.get(), nullptr, no_password, nullptr))
    lists.emplace_back(list, X509_CRL_free);
  ERR_clear_error();
  std::erase_if(lists, [](const list_ptr& list) {
    return X509_CRL_get_ext_by_NID(list.get(), NID_delta_crl, -1) >= 0;
  });
  return lists;
}

crl_store::crl_store(const tls_options& options) {
  for (const auto* file : {&options.ca_file, &options.crl_file})
    if (!file->empty())
      for (const auto& list : parse(text_of(*file)))
        keep(list, *file, false);
  if (options.crl_downloads.empty())
    return;
  const auto text = text_of(options.ca_file);
  const auto input = bio_of(text);
  while (x509_ptr next{
    PEM_read_bio_X509_AUX(input.get(), nullptr, no_password, nullptr)})
    authorities_.push_back(std::move(next));
  ERR_clear_error();
  for (const auto& download : options.crl_downloads) {
    std::string copy;
    try {
      copy = contents_of(download.copy);
    } catch (const tls_error&) {
      continue; // The next download writes it.
    }
    for (const auto& list : parse(copy))
      if (is_authentic(list.get()))
        keep(list, download.url, true);
  }
}

void crl_store::attach(SSL_CTX* context) {
  auto* store = SSL_CTX_get_cert_store(context);
  if (X509_STORE_set_ex_data(store, 0, this) != 1)
    throw tls_error("no TLS context: " + openssl_error());
  X509_STORE_set_lookup_crls(store, &look_up);
  X509_STORE_set_flags(store,
                       X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
}

/// OpenSSL chooses the newest valid one among the lists that this returns.
stack_st_X509_CRL* crl_store::look_up(const X509_STORE_CTX* check,
                                      const X509_NAME* issuer) {
  const auto* self = static_cast<const crl_store*>(
    X509_STORE_get_ex_data(X509_STORE_CTX_get0_store(check), 0));
  assert(self != nullptr);
  auto* found = X509_STORE_CTX_get1_crls(check, issuer);
  if (found == nullptr)
    found = sk_X509_CRL_new_null();
  const std::lock_guard lock(self->mutex_);
  for (const auto& known : self->entries_) {
    auto* list = known.second.downloaded.get();
    if (found != nullptr && list != nullptr
        && X509_NAME_cmp(X509_CRL_get_issuer(list), issuer) == 0
        && sk_X509_CRL_unshift(found, list) > 0)
      X509_CRL_up_ref(list);
  }
  return found;
}

bool crl_store::is_authentic(X509_CRL* list) const {
  const bool is_signed = std::any_of(
    authorities_.begin(), authorities_.end(), [list](const x509_ptr& ca) {
      return X509_NAME_cmp(X509_get_subject_name(ca.get()),
                           X509_CRL_get_issuer(list))
               == 0
             && X509_CRL_verify(list, X509_get0_pubkey(ca.get())) == 1;
    });
  ERR_clear_error();
  return is_signed;
}

void crl_store::keep(const list_ptr& list, const std::string& source,
                     bool is_downloaded) {
  const auto key = key_of_list(list.get());
  const auto compact = compact_form_of(list.get());
  // It takes the replaced list, which is then freed outside the lock.
  entry next{facts_of_list(list.get(), source, is_downloaded),
             is_downloaded ? list : nullptr};
  const std::lock_guard lock(mutex_);
  revoked_[key].merge(compact);
  if (auto& known = entries_[key];
      next.facts.issued_at_ms >= known.facts.issued_at_ms)
    std::swap(known, next);
}

void crl_store::adopt(const std::string& url, const std::string& bytes,
                      std::int64_t now_ms) {
  const auto lists = parse(bytes);
  if (lists.empty())
    throw tls_error(
      "the answer has no full revocation list in PEM or DER form");
  for (const auto& list : lists) {
    const auto found = facts_of_list(list.get(), url, true);
    const auto title = "the list of " + found.issuer;
    if (!is_authentic(list.get()))
      throw tls_error(title + " is not signed by a CA in cacertfile");
    if (found.issued_at_ms > now_ms)
      throw tls_error(title + " is not valid before "
                      + base::print_time(found.issued_at_ms)
                      + "; check the clocks");
    if (found.expires_at_ms <= now_ms)
      throw tls_error(title + " has expired at "
                      + base::print_time(found.expires_at_ms)
                      + "; let the CA issue a new one");
  }
  for (const auto& list : lists)
    keep(list, url, true);
}

std::string crl_store::lists_from(const std::string& url) const {
  std::unique_lock lock(mutex_);
  const auto entries = entries_;
  lock.unlock();
  const bio_ptr output{BIO_new(BIO_s_mem())};
  for (const auto& known : entries)
    if (known.second.downloaded && known.second.facts.source == url)
      PEM_write_bio_X509_CRL(output.get(), known.second.downloaded.get());
  return written_to(output.get());
}

bool crl_store::lacks_download(std::span<const crl_download> sources,
                               std::int64_t now_ms) const {
  auto valid = facts();
  std::erase_if(valid, [now_ms](const crl_facts& list) {
    return list.expires_at_ms <= now_ms;
  });
  const auto has_no_list = [&](const x509_ptr& ca) {
    return std::ranges::count(valid,
                              print_name(*X509_get_subject_name(ca.get())),
                              &crl_facts::issuer)
           == 0;
  };
  const auto has_sent_none = [&](const crl_download& source) {
    return std::ranges::count(valid, source.url, &crl_facts::source) == 0;
  };
  return std::ranges::any_of(sources, has_sent_none)
         && std::ranges::any_of(authorities_, has_no_list);
}

bool crl_store::revokes_any(std::span<const certificate_id> chain) const {
  const std::lock_guard lock(mutex_);
  return std::any_of(chain.begin(), chain.end(), [this](const auto& id) {
    return is_listed(revoked_, id);
  });
}

bool crl_store::clears(std::span<const certificate_id> chain,
                       std::int64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::all_of(chain, [&](const certificate_id& id) {
    return !is_listed(revoked_, id)
           && std::ranges::any_of(entries_, [&](const auto& known) {
                return issuer_bits(known.first) == id.issuer
                       && known.second.facts.expires_at_ms > now_ms;
              });
  });
}

revocation_lists crl_store::revoked() const {
  const std::lock_guard lock(mutex_);
  return revoked_;
}

std::vector<crl_facts> crl_store::facts() const {
  const std::lock_guard lock(mutex_);
  std::vector<crl_facts> all;
  all.reserve(entries_.size());
  for (const auto& known : entries_)
    all.push_back(known.second.facts);
  return all;
}

} // namespace troupe::net
