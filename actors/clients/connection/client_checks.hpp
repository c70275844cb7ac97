#pragma once
// Who may be here, and do what, as it is in force on one reactor.

#include "actors/options/access_control.hpp"
#include "auth/ban_list.hpp"

#include <cstddef>
#include <memory>

namespace troupe::actors {

class client_reactor;

/// The bans and the rules of access. When they change, all clients of the
/// reactor are looked at again, some of them in each turn. For its thread.
class client_checks {
public:
  explicit client_checks(client_reactor& on);

  const auth::decision_cache::options& cache() const noexcept { return cache_; }
  const auth::ban_list& bans() const noexcept { return *bans_; }
  /// Applies the reactor's new `access` to the connected clients.
  void check_rights();
  /// From now on, and for whoever is connected.
  void set_bans(std::shared_ptr<const auth::ban_list> to);
  /// Checks the bans and the tenant of each connected client.
  void check_admission() { begin(false); }

private:
  /// One time past all clients.
  struct round {
    std::size_t from = 0;    ///< it ends when it is there again
    bool came_round = false; ///< to the first client
    bool active = false;
  };
  /// @param rules  looks at these as well as at bans.
  void begin(bool rules);
  void go_on();

  client_reactor& on_;
  auth::decision_cache::options cache_;
  std::shared_ptr<const auth::ban_list> bans_;
  std::size_t at_ = 0;           ///< the client that is next
  round ban_round_, rule_round_; ///< the second is never ahead of the first
  bool goes_on_ = false;
};

} // namespace troupe::actors
