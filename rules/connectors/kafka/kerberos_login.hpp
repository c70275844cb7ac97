#pragma once
// Gets Kerberos tickets with a keytab, and keeps them in memory.

#include "net/drivers/waiting.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <string>

namespace troupe::rules::connectors {

/// Sends one SASL token to the server, and returns its answer.
using sasl_step = std::function<std::string(const std::string&)>;

/// Each has a ticket cache of its own, so connectors can have different
/// principals, and never use the tickets of the user who runs the broker.
/// Thread-safe.
class kerberos_login : public std::enable_shared_from_this<kerberos_login> {
public:
  /// @throws bad_setting  the keytab cannot be read.
  kerberos_login(std::string principal, const std::string& keytab);
  kerberos_login(const kerberos_login&) = delete;
  kerberos_login& operator=(const kerberos_login&) = delete;
  ~kerberos_login();

  /// Makes GSSAPI use this principal on the calling thread. Blocks to ask the
  /// KDC if there is no ticket, or if half of its lifetime has passed.
  /// @throws failure  `refused_login` if the KDC has refused the keys.
  void use_on_this_thread() const;
  /// Logs in to the service `kafka` of a host with SASL's mechanism GSSAPI (RFC
  /// 4752).
  /// @throws failure
  /// @returns the last token, which the caller sends. No challenge follows it.
  std::string log_in(const std::string& host, const sasl_step& exchange,
                     const net::drivers::patience& limit) const;

private:
  const std::string principal_;
  const std::string keytab_; ///< with its type, as are the library's names
  const std::string cache_;
  mutable std::mutex mutex_; ///< one thread at a time asks the KDC
};

} // namespace troupe::rules::connectors
