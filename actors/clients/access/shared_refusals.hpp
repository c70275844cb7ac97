#pragma once
// Who is kept out on all nodes of a cluster: bans, and locks after wrong
// passwords.

#include "actors/clients/client_reactor.hpp"
#include "auth/ban.hpp"
#include "auth/guard.hpp"
#include "auth/identity.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {

/// They are records that all nodes share. Any thread; nothing waits. On a node
/// that is alone there are none, and nothing is shared.
class shared_refusals {
public:
  static constexpr std::string_view bans = "ban/";
  static constexpr std::string_view locks = "lock/";

  explicit shared_refusals(client_shared& node) : node_(node) {}

  /// The key of a ban, whose record is its line (`auth::to_text`).
  static std::string key_of(const auth::ban& x);
  /// @param host  of `auth::host_of`.
  /// @param user_name  none: the address as a whole is locked.
  static std::string key_of(const std::string& host,
                            std::optional<std::string_view> user_name);

  /// This node has found reason for it by itself.
  void share(const auth::ban& made);
  void share(auth::locked whom, const auth::identity& who);

  /// Whether the client is locked out, here or elsewhere. It is spared if it
  /// has logged in from its address on any node, or its user lately on this
  /// one.
  bool refuse(const auth::identity& who) const;
  /// Its login was wrong. While an address is locked each name has one.
  void failed(const auth::identity& who);
  /// The address of a lock in force, also of a user; empty if there is none.
  std::string locked_address() const;

private:
  bool is_locked(const std::string& host,
                 std::optional<std::string_view> user_name) const;
  void lock(const std::string& host, std::optional<std::string_view> user_name);

  client_shared& node_;
};

} // namespace troupe::actors
