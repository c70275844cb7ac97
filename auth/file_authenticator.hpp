#pragma once
// Users and passwords from a file.

#include "auth/authenticator.hpp"
#include "auth/hash_pool.hpp"
#include "auth/user_table.hpp"
#include "auth/verified_cache.hpp"

#include <atomic>
#include <memory>

namespace troupe::auth {

/// The decision about a name that the file does not have.
enum class unknown_user : std::uint8_t {
  ignore, ///< the next authenticator may know it
  deny,
};

struct file_authenticator_options {
  unknown_user unknown = unknown_user::ignore;
  verified_cache_options cache;
  /// The cost of an unknown user as long as the file has no hash to go by.
  hash_cost decoy;
};

/// Says nothing about clients without a user name, and denies a wrong password
/// whatever comes after. An unknown user costs as much time as most known ones.
/// Answers at once if it remembers the password, needs no slow hash or the
/// pool has no room; else on a thread of the pool.
class file_authenticator final : public authenticator {
public:
  /// @param pool  outlives this; is stopped before the answers' receivers go.
  file_authenticator(const file_authenticator_options& options,
                     std::shared_ptr<user_source> users,
                     std::shared_ptr<hash_pool> pool);

  std::string_view name() const noexcept override { return "file"; }
  void authenticate(std::shared_ptr<const credentials> what,
                    answered then) override;
  std::optional<std::uint64_t>
  version_of(std::string_view user_name) const override;
  /// The user's namespace; empty without one, and for an unknown user.
  std::string tenant_of(std::string_view user_name) const;
  /// While a back end follows in the chain, an unknown user is passed on
  /// without a decoy hash, which would otherwise delay every login of that back
  /// end.
  void set_has_successor(bool has) noexcept { has_successor_ = has; }

private:
  std::atomic<bool> has_successor_{false};
  struct checker;
  std::shared_ptr<checker> checker_; ///< shared with jobs on the pool
  std::shared_ptr<hash_pool> pool_;
};

} // namespace troupe::auth
