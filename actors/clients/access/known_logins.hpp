#pragma once
// The logins that have succeeded on any node, which lockouts spare (ADR 78).

#include "auth/guard.hpp"

namespace troupe::actors {

/// Thread-safe.
class known_logins {
public:
  virtual ~known_logins() = default;

  /// Whether the user has logged in from this address, with any client ID.
  virtual bool has_user(const auth::login& who) const = 0;
  /// Whether the user has logged in from this address with this client ID.
  virtual bool has_client(const auth::login& who) const = 0;
  virtual void add(const auth::login& who) = 0;
  /// The row of a registered device shows this login, so it counts as known
  /// while the device logs in, and `add` need not store it.
  virtual void vouch_for(const auth::login& who) = 0;
};

} // namespace troupe::actors
