#pragma once
// Hashes of passwords that somebody has in the clear.

#include "auth/user_import.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::config {
struct auth_users;
} // namespace troupe::config

namespace troupe::server {

/// Makes hashes of many passwords on all cores: each takes long by design.
class password_hasher {
public:
  /// @param scram_iterations  0: without SCRAM keys.
  password_hasher(auth::hash_algorithm algorithm, const auth::hash_cost& cost,
                  std::uint32_t scram_iterations)
    : algorithm_(algorithm),
      cost_(cost),
      scram_(scram_iterations) {}
  /// Follows `auth.users.hash_algorithm`.
  explicit password_hasher(const config::auth_users& settings);

  /// @returns what is wrong with the password.
  std::string run(auth::user& into, const std::string& password);
  /// Those that have a password.
  void run_all(std::vector<auth::imported_user>& all,
               auth::user_problems& problems);
  /// Says on stderr who got no SCRAM keys.
  void tell() const;

private:
  auth::hash_algorithm algorithm_;
  auth::hash_cost cost_;
  std::uint32_t scram_;
  std::atomic<std::size_t> without_scram_{0};
};

} // namespace troupe::server
