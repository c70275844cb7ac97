#pragma once
// The name under which a client's wrong passwords are counted. A back end may
// match many spellings to one account, and each must not get attempts of its
// own. Built-in users are matched exactly, and so are their lockouts.

#include "auth/authentication_chain.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::auth {

/// The name of the link that logs registered devices in.
inline constexpr std::string_view device_registry_link = "device_registry";
/// The name of the link whose accounts are Client Identifiers.
inline constexpr std::string_view client_id_link = "clientid_file";

/// Whether the link with this name checks passwords at a back end.
bool is_password_backend(std::string_view link) noexcept;

/// The lockout name of a back end's user. It ignores the case of ASCII letters
/// and surrounding spaces, and differs from every valid User Name.
std::string backend_lockout_name(std::string_view user_name);

/// The lockout name of a registered device. It differs from that of every user,
/// because a tenant can give a device any user's name.
std::string device_lockout_name(std::string_view device);

/// The lockout name of a Client Identifier with a password. Its client may send
/// any User Name, and must not get new attempts with each.
std::string client_id_lockout_name(std::string_view client_id);

/// An identity whose user name is the lockout name.
class lockout_identity {
public:
  /// Borrows what `who` has borrowed.
  /// @param decided_by  the link that has answered; empty if none has.
  lockout_identity(const identity& who, const authentication_chain::list& links,
                   std::string_view decided_by = {});

  identity view() const noexcept;

private:
  identity who_;
  std::optional<std::string> lockout_name_;
};

} // namespace troupe::auth
