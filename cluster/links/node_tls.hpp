#pragma once
// Mutual TLS 1.3 between nodes, in memory: encrypted bytes in and out.

#include "protocol/types.hpp"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

struct ssl_ctx_st;
struct ssl_st;

namespace troupe::cluster::links {

using protocol::bytes_view;

/// Files in PEM form.
struct certificate_files {
  std::string certificate; ///< the node's, then its issuers'
  std::string key;
  std::string key_password; ///< empty: the key is not encrypted
  std::string ca;           ///< authorities of the cluster's nodes
  std::string crl{};        ///< their revocation lists; empty: none are checked
};

/// What all connections of a node share. Immutable, thread-safe.
///
/// A node's certificate is issued by the cluster's CA, for servers and for
/// clients (extendedKeyUsage), and has the node's name among the DNS names of
/// its subjectAltName. So a certificate that the same CA made for an MQTT
/// client or a listener does not open the cluster.
class node_tls {
public:
  /// @throws net::tls_error  a file cannot be used, or the certificate is not
  ///                         one for the node `name`; says what to do.
  node_tls(const certificate_files& files, const std::string& name);
  ssl_ctx_st* native() const noexcept { return context_.get(); }

private:
  std::unique_ptr<ssl_ctx_st, void (*)(ssl_ctx_st*)> context_;
};

/// One end of a connection. For one thread; borrows nothing.
class tls_session {
public:
  /// Records after which this end encrypts with a new key: links last, and AES
  /// in GCM is safe for some 24 million (RFC 8446, 5.5).
  static constexpr std::uint64_t usual_key_records = 8'388'608;

  /// @throws std::bad_alloc
  tls_session(std::shared_ptr<const node_tls> context, bool dials,
              std::uint64_t key_records = usual_key_records);
  ~tls_session();
  tls_session(const tls_session&) = delete;
  tls_session& operator=(const tls_session&) = delete;

  /// Takes what came from the socket; borrowed until `read` returns 0.
  void feed(bytes_view encrypted) noexcept { in_ = encrypted; }
  /// @returns how many bytes of `to` were filled; 0: nothing more is there.
  std::size_t read(std::span<std::uint8_t> to);
  /// Encrypts `plain`, once `established`.
  void write(bytes_view plain);
  /// Says that nothing follows.
  void finish();

  /// For the socket; the caller removes what was sent.
  std::vector<std::uint8_t>& out() noexcept { return out_; }

  /// The peer has shown a node's certificate that the cluster's CA issued.
  bool established() const noexcept { return established_; }
  /// The peer has said that nothing follows.
  bool ended() const noexcept { return ended_; }
  /// Why nothing more will come of it; empty while all is well.
  const std::string& trouble() const noexcept { return trouble_; }
  /// Whether certificates are that trouble.
  bool is_refusal() const noexcept { return refusal_; }
  /// How often this end has changed its key.
  std::uint64_t key_changes() const noexcept { return key_changes_; }
  /// The DNS names in the peer's certificate, once established.
  const std::vector<std::string>& peer_names() const noexcept { return names_; }
  /// Verifies the peer's certificate again with another context's CAs and
  /// revocation lists, once established. Expiry since the handshake is ignored.
  /// @returns why it is refused, or an empty text.
  std::string problem_under(const node_tls& other) const;

private:
  friend struct memory_bio;
  void handshake();
  void fail(int result);

  std::shared_ptr<const node_tls> context_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
  std::uint64_t key_records_;
  std::uint64_t records_ = 0; ///< with this key, at most
  std::uint64_t key_changes_ = 0;
  bytes_view in_;
  std::vector<std::uint8_t> out_;
  std::vector<std::string> names_;
  std::string trouble_;
  bool refusal_ = false;
  bool established_ = false;
  bool ended_ = false;
};

} // namespace troupe::cluster::links
