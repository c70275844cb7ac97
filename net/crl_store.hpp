#pragma once
// The revocation lists (CRLs) of one TLS context, from its files and its URLs.

#include "net/openssl.hpp"
#include "net/revocation_lists.hpp"
#include "net/tls_context.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

namespace troupe::net {

struct crl_facts {
  std::string source; ///< a file or a URL
  bool is_downloaded = false;
  std::string issuer;
  std::int64_t issued_at_ms = 0;
  std::int64_t expires_at_ms = 0;
};

/// Keeps the newest list of each CA and scope. A download takes effect in the
/// running context, so it invalidates no ticket of an innocent client.
/// Thread-safe.
class crl_store {
public:
  /// Reads `ca_file`, `crl_file` and the usable copies of earlier downloads.
  /// @throws tls_error  one of the two files cannot be read.
  explicit crl_store(const tls_options& options);

  /// Makes the handshakes of `context`, which this object outlives, check whole
  /// chains. They refuse a certificate whose CA has no list yet.
  void attach(SSL_CTX* context);

  /// Takes the lists in PEM or DER form that `url` has served. It ignores those
  /// that are older than the known ones.
  /// @throws tls_error  and takes none, if one of them is not valid now or is
  ///                    not signed by a CA in `ca_file`.
  void adopt(const std::string& url, const std::string& bytes,
             std::int64_t now_ms);
  /// The PEM text for the file `crl_download::copy`.
  std::string lists_from(const std::string& url) const;

  /// Whether one of the URLs has not supplied a list that is valid now, and a
  /// CA has none from elsewhere.
  bool lacks_download(std::span<const crl_download> sources,
                      std::int64_t now_ms) const;

  bool revokes_any(std::span<const certificate_id> chain) const;
  /// Whether each issuer has a list that is valid now, and none `revokes_any`.
  bool clears(std::span<const certificate_id> chain, std::int64_t now_ms) const;
  revocation_lists revoked() const;
  std::vector<crl_facts> facts() const;

private:
  using list_ptr = std::shared_ptr<X509_CRL>;
  struct entry {
    crl_facts facts;
    list_ptr downloaded; ///< null: OpenSSL's own store has it from a file
  };

  static std::vector<list_ptr> parse(const std::string& bytes);
  static stack_st_X509_CRL* look_up(const X509_STORE_CTX* check,
                                    const X509_NAME* issuer);
  bool is_authentic(X509_CRL* list) const;
  void keep(const list_ptr& list, const std::string& source,
            bool is_downloaded);

  std::vector<x509_ptr> authorities_;
  mutable std::mutex mutex_;               ///< guards the members below
  std::map<std::uint64_t, entry> entries_; ///< by `key_of_list`
  revocation_lists revoked_;
};

} // namespace troupe::net
