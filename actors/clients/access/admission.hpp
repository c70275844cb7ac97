#pragma once
// Who is kept out: bans, wrong passwords, clients that come and go.

#include "actors/options/access_control.hpp"
#include "actors/tenants/refused_accounts.hpp"
#include "auth/ban_list.hpp"
#include "auth/flapping.hpp"
#include "auth/guard.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

class known_logins;
struct routing_shared;

/// Counts for the whole node and knows all bans. Thread-safe; asked once per
/// connection, never per packet.
class admission {
public:
  using clock_time = std::chrono::steady_clock::time_point;
  /// Told after each change of the bans, in the order of the changes, on the
  /// thread that changed them; reactors among them, so it must not write files.
  /// It may not change bans itself.
  using on_bans = std::function<void(std::shared_ptr<const auth::ban_list>)>;

  /// @param node  null: only this object remembers the logins.
  explicit admission(const admission_options& how,
                     routing_shared* node = nullptr);
  ~admission();

  void set_options(const admission_options& how);
  void listen(on_bans told);

  /// @returns how long this client is still refused after wrong passwords.
  std::optional<std::chrono::seconds> refused_for(const auth::identity& who,
                                                  clock_time now);
  /// Whether this client has logged in from its address before, on any node.
  bool knows(const auth::identity& who) const;
  /// As `known_logins::vouch_for`.
  void vouch_for(const auth::identity& who);
  /// As `guard::is_new_guess`. Only a new one is a case for `failed`.
  bool is_new_guess(const auth::identity& who, std::uint64_t guess);
  /// @returns whom this one locked out.
  std::optional<auth::locked> failed(const auth::identity& who, clock_time now);
  /// Takes back one `failed`.
  void retract(const auth::identity& who, clock_time now);
  /// @param who  with the user name as which the client was recognised
  /// @param has_secret  false: it has no password that a lockout could refuse.
  void succeeded(const auth::identity& who, clock_time now,
                 bool has_secret = true);
  auth::standing standing_of(const auth::identity& who, clock_time now);
  /// The address of the newest lock in force, also of a user; empty if none is.
  std::string locked_address(clock_time now);
  /// As `guard::unlock`; without an address, of clients of Unix sockets.
  bool unlock(const std::optional<net::endpoint>& address,
              std::optional<std::string_view> user_name, clock_time now);
  /// @param who  has a user name only if the client proved it
  /// @returns the ban that this disconnection led to.
  std::optional<auth::ban> disconnected(const auth::identity& who,
                                        clock_time now, std::int64_t wall_ms);

  /// @returns what is wrong with it, or nothing.
  std::string ban(auth::ban what);
  /// @returns whether it was there.
  bool unban(auth::ban_kind as, std::string_view who);
  /// Forgets bans that are over.
  void expire(std::int64_t wall_ms);
  /// All bans at once, as at the start.
  void load(const std::function<void(auth::ban_table&)>& fill);
  std::shared_ptr<const auth::ban_list> bans();

  /// The accounts that have neither a tenant nor the head office's grant.
  refused_accounts& ungranted() noexcept { return ungranted_; }

private:
  struct made_lock {
    net::endpoint address;
    std::optional<std::string> user_name; ///< none: of the whole address
  };

  void tell();

  std::mutex telling_; ///< taken before mutex_
  std::mutex mutex_;
  admission_options how_;
  auth::guard guard_;
  std::deque<made_lock> newest_locks_; ///< the oldest first; some may be over
  auth::flapping_detector flapping_;
  auth::ban_table table_;
  on_bans told_;
  refused_accounts ungranted_;                ///< needs no lock
  const std::unique_ptr<known_logins> known_; ///< may be null; needs no lock
};

} // namespace troupe::actors
