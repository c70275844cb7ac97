#pragma once
// Passwords that belong to Client Identifiers.

#include "auth/file_authenticator.hpp"

namespace troupe::auth {

/// Whose password counts if both the Client Identifier and the User Name have
/// one.
enum class password_precedence : std::uint8_t { clientid, username, either };

/// Stands directly before the built-in users in the chain. The client keeps the
/// User Name that it has sent, which is proved only if it has the same
/// password.
class client_id_authenticator final : public authenticator {
public:
  /// @param clients  has Client Identifiers as its names.
  /// @param users    the next link
  client_id_authenticator(const file_authenticator_options& options,
                          password_precedence precedence,
                          std::shared_ptr<user_source> clients,
                          std::shared_ptr<authenticator> users,
                          std::shared_ptr<hash_pool> pool);

  std::string_view name() const noexcept override;
  bool checks_user_name() const noexcept override { return false; }
  bool checks_client_id() const noexcept override { return true; }
  void authenticate(std::shared_ptr<const credentials> what,
                    answered then) override;
  std::optional<std::uint64_t>
  version_of(std::string_view client_id) const override;

private:
  file_authenticator passwords_;
  password_precedence precedence_;
  std::shared_ptr<authenticator> users_;
};

} // namespace troupe::auth
