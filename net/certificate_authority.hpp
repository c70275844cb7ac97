#pragma once
// Certificates for a quick start and for tests, as PEM.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::net {

class signing_request;
struct server_identity;

/// OpenSSL could not read or make something; the text says what to do.
class certificate_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// The algorithm of an authority's key, and of all keys that it creates.
enum class key_algorithm : std::uint8_t { ecdsa_p256, sm2 };

/// A certificate and its key, as PEM.
struct certificate_pair {
  std::string certificate;
  std::string key;
};

/// A small authority that signs certificates of servers, clients and nodes and
/// revokes them. Its key has no passphrase, so the caller must protect it.
/// No files, no clock; for one thread.
class certificate_authority {
public:
  using time_point = std::chrono::system_clock::time_point;
  struct validity {
    time_point from;
    time_point to;
  };
  /// A new one, with an empty list of revoked certificates.
  /// @param name  Common Name of its certificate.
  /// @throws certificate_error
  static certificate_authority
  make(const std::string& name, const validity& when,
       key_algorithm keys = key_algorithm::ecdsa_p256);
  /// One that was made before.
  /// @throws certificate_error  naming which of them is no PEM, or does not
  /// belong to
  ///                      the other.
  static certificate_authority read(const certificate_pair& own,
                                    const std::string& revoked);

  ~certificate_authority();
  certificate_authority(certificate_authority&&) noexcept;
  certificate_authority& operator=(certificate_authority&&) noexcept;

  /// @param names  host names (also `*.example.org`) and addresses, at least
  ///               one; the first is the Common Name as well.
  /// @throws certificate_error  naming a name that is none.
  certificate_pair issue_server(const std::vector<std::string>& names,
                                const validity& when);
  /// @param name  the Common Name, 1 to 64 characters of UTF-8.
  certificate_pair issue_client(const std::string& name, const validity& when);
  /// For a node of a cluster, which is dialed by the others and dials them.
  /// @param name  the node's, which has to be one of a host as well.
  /// @throws certificate_error  it is none.
  certificate_pair issue_node(const std::string& name, const validity& when);
  /// @returns false if it was revoked before.
  /// @throws certificate_error  it is no certificate, or another authority's.
  bool revoke(const std::string& certificate, time_point now);

  certificate_pair own() const;
  /// The list of revoked certificates, signed at `now`; it is valid as long as
  /// the authority itself.
  std::string revoked(time_point now);
  time_point good_until() const;
  key_algorithm algorithm() const;

private:
  struct state;
  explicit certificate_authority(std::unique_ptr<state> its);
  std::unique_ptr<state> state_;
};

/// Signs a client's certificate for the key and the identity of a request.
/// @returns PEM, with the CA's chain unless the CA is a root.
/// @throws certificate_error
std::string issue_requested(const server_identity& ca,
                            const signing_request& asked,
                            const certificate_authority::validity& when);

/// Whether it is a name of a host (RFC 1123; the first label may be `*`) or an
/// address.
bool is_server_name(std::string_view text);

} // namespace troupe::net
