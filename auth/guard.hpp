#pragma once
// Against trying passwords: a client that is wrong too often is not asked for a
// while.

#include "auth/recent_marks.hpp"
#include "auth/standing.hpp"
#include "base/secrets.hpp"
#include "protocol/types.hpp"

#include <chrono>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

namespace troupe::auth {

struct guard_options {
  /// Wrong logins of one address for one user; 0: no limit.
  std::uint32_t failures_max = 20;
  /// Wrong logins of one address for whatever users; 0: no limit. Above the
  /// first, since many clients may share an address.
  std::uint32_t address_failures_max = 200;
  std::chrono::seconds window{60};
  std::chrono::seconds lock{300};
  /// Of addresses, as many of addresses with a user, and as many clients.
  std::size_t entries_max = 65'536;
  /// Logins that were right are remembered by up to three marks each.
  std::size_t marks_max = 262'144;

  bool operator==(const guard_options&) const = default;
};

/// What a wrong login locked: a user at an address, or the address.
enum class locked : std::uint8_t { user, address };

/// The names of a client that logs in, and its address.
struct login {
  std::string_view address;   ///< of `address_key`
  std::string_view user_name; ///< empty: the client said none
  std::string_view client_id;
};

/// Counts wrong logins by address, and by address and user: never by user
/// alone, or anybody could lock anybody out. Many clients may share an address,
/// and many of them a user name, so a lock spares those that were right:
/// - While a *user* is locked at an address, clients that logged in there as
///   this user lately may go on to; each of them has one wrong login.
/// - While an *address* is locked, users that logged in there lately may go on
///   to. Every other name has one wrong login, until these are as many as led
///   to the lock; then such names are refused.
/// A client without a user name is never refused: it can guess nothing. Its
/// failures count for the address only, or strangers could lock out clients
/// that prove their names later (SCRAM). A window begins with a failure and
/// ends after its time, so up to twice the limit may fall around its end. Not
/// thread-safe; about 150 bytes for each entry.
class guard {
public:
  using time_point = protocol::time_point;

  explicit guard(const guard_options& options);
  guard(const guard&) = delete;
  guard& operator=(const guard&) = delete;

  /// Lifts all locks. Clients that were right stay known.
  void set_options(const guard_options& options);

  /// Is asked before a login is tried.
  /// @returns how long this client is still refused, with `banned`; none: not.
  std::optional<std::chrono::seconds> refused_for(const login& who,
                                                  time_point now) const;
  /// Notes a wrong password. @returns false if this user has lately tried it
  /// from this address, since a repetition tells a guesser nothing.
  /// @param guess  a hash of all else that the refusal has depended on
  bool is_new_guess(const login& who, std::uint64_t guess);
  /// A login was wrong. A client that is refused unasked has none.
  /// @returns what this login locked.
  std::optional<locked> failed(const login& who, time_point now);
  /// Takes back one `failed`. A lock that it has made stays.
  void retract(const login& who, time_point now);
  /// A login was right: failures before it are forgotten, but no lock is
  /// lifted, or a client that comes and goes would let others guess on.
  void succeeded(const login& who, time_point now);
  /// The user, and perhaps this very client, was right on another node or
  /// before a restart.
  void remember(const login& who, bool with_client);
  standing standing_of(const login& who, time_point now) const;

  /// Lifts the lock of an address or, if one is named, that of this user there.
  /// @returns whether there was one.
  bool unlock(std::string_view address,
              std::optional<std::string_view> user_name, time_point now);
  /// Asks about the address or, if one is named, about this user there.
  bool is_locked(std::string_view address, time_point now,
                 std::optional<std::string_view> user_name = {}) const;

  std::size_t size() const noexcept {
    return addresses_.size() + pairs_.size() + clients_.size();
  }

private:
  struct entry {
    std::string key;
    std::uint32_t failures = 0; ///< in the window; of an address also in a lock
    time_point since{};
    time_point locked_until{};
    /// The end of the lock, of the address or of the user, in which this one
    /// has used up its wrong login.
    time_point tried_until{};

    bool is_locked(time_point now) const noexcept { return locked_until > now; }
  };

  /// Bounded; forgets who failed the longest ago. One for each kind, so that
  /// many names of users do not push out a locked address.
  class table {
  public:
    const entry* find(const std::string& key) const;
    /// The entry of `key`, made if there is none; now the newest.
    entry& touch(const std::string& key, std::size_t entries_max);
    void erase(const std::string& key);
    void clear();
    std::size_t size() const noexcept { return by_key_.size(); }

  private:
    using position = std::list<entry>::iterator;
    std::list<entry> oldest_first_; ///< by the last failure
    std::unordered_map<std::string_view, position> by_key_;
  };

  std::string key_of(const login& who, bool with_client) const;
  /// @returns whether this failure makes the lock.
  bool count(entry& of, std::uint32_t failures_max, time_point now) const;

  std::string seed_; ///< strangers choose user names
  guard_options options_;
  table addresses_;
  table pairs_;          ///< of an address and a user
  table clients_;        ///< of such a pair, while it is locked
  recent_marks known_;   ///< of addresses, pairs and their clients
  recent_marks guesses_; ///< of pairs with a wrong password
};

} // namespace troupe::auth
