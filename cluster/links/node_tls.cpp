#include "cluster/links/node_tls.hpp"

#include "net/pem_files.hpp"
#include "net/tls_context.hpp"
#include "protocol/safe_text.hpp"

#include <openssl/x509v3.h>

#include <algorithm>
#include <cstring>
#include <new>

namespace troupe::cluster::links {

namespace {

/// Whether it may be shown by whoever dials and by whoever is dialed.
bool is_for_nodes(X509* x) {
  return X509_check_purpose(x, X509_PURPOSE_SSL_SERVER, 0) == 1
         && X509_check_purpose(x, X509_PURPOSE_SSL_CLIENT, 0) == 1;
}

constexpr const char* wanted_purposes =
  "it must be valid for both servers and clients (extendedKeyUsage serverAuth "
  "and clientAuth)";

int verify(int good, X509_STORE_CTX* of) {
  // An outdated list still revokes what it names. Refusing all peers because
  // of its date would stop the cluster at the next reconnect.
  if (const auto error = X509_STORE_CTX_get_error(of);
      good == 0
      && (error == X509_V_ERR_CRL_HAS_EXPIRED
          || error == X509_V_ERR_CRL_NOT_YET_VALID)) {
    X509_STORE_CTX_set_error(of, X509_V_OK);
    return 1;
  }
  // OpenSSL looks at the purpose of this connection only.
  if (good == 1 && X509_STORE_CTX_get_error_depth(of) == 0
      && !is_for_nodes(X509_STORE_CTX_get_current_cert(of))) {
    X509_STORE_CTX_set_error(of, X509_V_ERR_INVALID_PURPOSE);
    return 0;
  }
  return good;
}

/// Returns OpenSSL's verdict on a node's certificate, which is `X509_V_OK` if
/// `context` accepts it.
int verdict_on(SSL_CTX* context, X509* certificate, STACK_OF(X509) * issuers,
               unsigned long flags) {
  const std::unique_ptr<X509_STORE_CTX, net::openssl_free<X509_STORE_CTX_free>>
    check{X509_STORE_CTX_new()};
  if (!check
      || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context),
                             certificate, issuers)
           != 1)
    throw std::bad_alloc{};
  X509_STORE_CTX_set_verify_cb(check.get(), verify);
  X509_STORE_CTX_set_flags(check.get(), flags);
  const bool good = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  const auto error = X509_STORE_CTX_get_error(check.get());
  if (good)
    return X509_V_OK;
  return error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
}

/// OpenSSL refuses every certificate of a CA that has no list, so a reload
/// without one would close the links of healthy nodes.
void demand_list_of_each_ca(SSL_CTX* context, const certificate_files& files) {
  const auto* objects =
    X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  const auto count = sk_X509_OBJECT_num(objects);
  for (int i = 0; i < count; ++i) {
    auto* ca = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
    bool listed = ca == nullptr;
    for (int k = 0; k < count && !listed; ++k) {
      auto* list = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(objects, k));
      listed =
        list != nullptr && X509_CRL_verify(list, X509_get0_pubkey(ca)) == 1;
    }
    ERR_clear_error();
    if (!listed)
      net::refuse(files.crl, "has no revocation list that is signed by the CA "
                               + net::subject_of(*ca) + " in " + files.ca
                               + ": append the list of each CA to this file");
  }
}

std::string remedy_for(long verdict) {
  if (verdict == X509_V_ERR_INVALID_PURPOSE)
    return wanted_purposes;
  if (verdict == X509_V_ERR_CERT_REVOKED)
    return "that node needs a new certificate";
  return "it must be issued by the cluster's CA";
}

/// What an alert of the peer means for whoever reads the log.
std::string told(int reason, const std::string& text) {
  switch (reason) {
  case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    return "the peer refuses this node's certificate because it is revoked: "
           "install a new one, and reload this node";
  case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
  case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
  case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
  case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
  case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
  case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
    return "the peer does not accept this node's certificate (" + text
           + "): both nodes need a certificate from the same CA that is valid "
             "today";
  default:
    return {};
  }
}

/// What every peer would refuse is found at the start.
void demand_own(SSL_CTX* context, const net::x509_ptr& certificate,
                const std::vector<net::x509_ptr>& issuers,
                const certificate_files& files, const std::string& name) {
  auto* x = certificate.get();
  if (!is_for_nodes(x))
    net::refuse(files.certificate,
                "cannot be used for a node: " + std::string{wanted_purposes});
  const auto names = net::dns_names_of(x);
  if (std::find(names.begin(), names.end(), name) == names.end())
    net::refuse(files.certificate, "belongs to another node: the DNS names in "
                                   "its subjectAltName do not include \""
                                     + protocol::printable(name)
                                     + "\", the name of this node");
  const std::unique_ptr<STACK_OF(X509), void (*)(STACK_OF(X509)*)> chain{
    sk_X509_new_null(), [](STACK_OF(X509) * all) { sk_X509_free(all); }};
  for (const auto& one : issuers)
    sk_X509_push(chain.get(), one.get());
  const auto verdict = verdict_on(context, x, chain.get(), 0);
  if (verdict == X509_V_ERR_CERT_REVOKED)
    net::refuse(files.certificate, "is revoked by " + files.crl
                                     + ": give this node a new certificate");
  if (verdict != X509_V_OK)
    net::refuse(
      files.certificate,
      std::string{
        "would be refused by the other nodes, which trust the CAs in "}
        + files.ca + ": " + X509_verify_cert_error_string(verdict));
}

} // namespace

// ---- the context ------------------------------------------------------------

node_tls::node_tls(const certificate_files& files, const std::string& name)
  : context_(SSL_CTX_new(TLS_method()), SSL_CTX_free) {
  if (!context_)
    throw net::tls_error("no TLS context: " + net::openssl_error());
  auto* x = context_.get();
  SSL_CTX_set_min_proto_version(x, TLS1_3_VERSION);
  // AES with 128 bits first: its hash is the faster one.
  SSL_CTX_set_ciphersuites(x, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                              "TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_options(x, SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_num_tickets(x, 0); // connections last, so none is resumed
  SSL_CTX_set_session_cache_mode(x, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(x, SSL_MODE_ENABLE_PARTIAL_WRITE
                        | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_verify(x, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                     verify);
  net::trust_authorities(x, files.ca);
  if (!files.crl.empty()) {
    net::trust_revocation_lists(x, files.crl);
    demand_list_of_each_ca(x, files);
  }
  const auto who =
    net::read_identity(files.certificate, files.key, files.key_password);
  demand_own(x, who.certificate, who.issuers, files, name);
  net::use(x, who, files.certificate);
}

// ---- bytes between OpenSSL and the session ----------------------------------

struct memory_bio {
  static tls_session& of(BIO* x) {
    return *static_cast<tls_session*>(BIO_get_data(x));
  }
  static int read(BIO* x, char* to, int room) {
    auto& in = of(x).in_;
    BIO_clear_retry_flags(x);
    if (in.empty()) {
      BIO_set_retry_read(x);
      return -1;
    }
    const auto size = std::min(in.size(), static_cast<std::size_t>(room));
    std::memcpy(to, in.data(), size);
    in = in.subspan(size);
    return static_cast<int>(size);
  }
  static int write(BIO* x, const char* from, int size) {
    auto& out = of(x).out_;
    BIO_clear_retry_flags(x);
    const auto* const bytes = reinterpret_cast<const std::uint8_t*>(from);
    out.insert(out.end(), bytes, bytes + size);
    return size;
  }
  static long control(BIO*, int what, long, void*) {
    return what == BIO_CTRL_FLUSH ? 1 : 0;
  }
  static int create(BIO* x) {
    BIO_set_init(x, 1);
    return 1;
  }
  static BIO_METHOD* method() {
    static BIO_METHOD* const made = [] {
      auto* x = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK,
                             "a link between nodes");
      BIO_meth_set_read(x, read);
      BIO_meth_set_write(x, write);
      BIO_meth_set_ctrl(x, control);
      BIO_meth_set_create(x, create);
      return x;
    }();
    return made;
  }
};

// ---- one connection ---------------------------------------------------------

tls_session::tls_session(std::shared_ptr<const node_tls> context, bool dials,
                         std::uint64_t key_records)
  : context_(std::move(context)),
    tls_(SSL_new(context_->native()), SSL_free),
    key_records_(key_records) {
  BIO* bio = BIO_new(memory_bio::method());
  if (!tls_ || bio == nullptr) {
    BIO_free(bio);
    throw std::bad_alloc{};
  }
  BIO_set_data(bio, this);
  SSL_set_bio(tls_.get(), bio, bio);
  if (dials)
    SSL_set_connect_state(tls_.get());
  else
    SSL_set_accept_state(tls_.get());
  if (dials)
    handshake();
}

tls_session::~tls_session() = default;

void tls_session::handshake() {
  ERR_clear_error();
  const auto result = SSL_do_handshake(tls_.get());
  if (result != 1)
    return fail(result);
  const net::x509_ptr peer{SSL_get1_peer_certificate(tls_.get())};
  names_ = net::dns_names_of(peer.get());
  established_ = true;
}

std::string tls_session::problem_under(const node_tls& other) const {
  if (&other == context_.get())
    return {};
  const auto verdict =
    verdict_on(other.native(), SSL_get0_peer_certificate(tls_.get()),
               SSL_get_peer_cert_chain(tls_.get()), X509_V_FLAG_NO_CHECK_TIME);
  return verdict == X509_V_OK ? "" : X509_verify_cert_error_string(verdict);
}

void tls_session::fail(int result) {
  const auto kind = SSL_get_error(tls_.get(), result);
  if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE)
    return;
  if (kind == SSL_ERROR_ZERO_RETURN) {
    ended_ = true;
    return;
  }
  const auto reason = ERR_GET_REASON(ERR_peek_last_error());
  const auto text = net::openssl_error();
  const auto verified = SSL_get_verify_result(tls_.get());
  trouble_ = told(reason, text);
  refusal_ = true;
  if (!trouble_.empty())
    return;
  if (verified != X509_V_OK) {
    const net::x509_ptr peer{SSL_get1_peer_certificate(tls_.get())};
    trouble_ = "the peer's certificate"
               + (peer ? ' ' + net::subject_of(*peer) : std::string{})
               + " is refused: " + X509_verify_cert_error_string(verified)
               + "; " + remedy_for(verified);
  } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
    trouble_ = "the peer presented no certificate; each node needs one from "
               "the cluster's CA";
  } else {
    refusal_ = false;
    trouble_ = "TLS failed: " + text;
  }
}

std::size_t tls_session::read(std::span<std::uint8_t> to) {
  if (!established_ && trouble_.empty())
    handshake();
  std::size_t filled = 0;
  while (established_ && !ended_ && trouble_.empty() && filled < to.size()) {
    std::size_t size = 0;
    ERR_clear_error();
    const auto result =
      SSL_read_ex(tls_.get(), to.data() + filled, to.size() - filled, &size);
    if (result != 1) {
      fail(result);
      break;
    }
    filled += size;
    if (in_.empty() && SSL_has_pending(tls_.get()) == 0)
      break;
  }
  return filled;
}

void tls_session::write(bytes_view plain) {
  while (!plain.empty() && trouble_.empty()) {
    std::size_t size = 0;
    ERR_clear_error();
    const auto result =
      SSL_write_ex(tls_.get(), plain.data(), plain.size(), &size);
    if (result != 1)
      return fail(result);
    plain = plain.subspan(size);
    records_ += 1 + size / SSL3_RT_MAX_PLAIN_LENGTH;
    if (records_ < key_records_)
      continue;
    // Goes out with the next record.
    SSL_key_update(tls_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
    records_ = 0;
    ++key_changes_;
  }
}

void tls_session::finish() {
  if (established_ && trouble_.empty()) {
    ERR_clear_error();
    SSL_shutdown(tls_.get());
    ERR_clear_error();
  }
}

} // namespace troupe::cluster::links
