#pragma once
// People who use the dashboard, and the tokens that they log in for.

#include "actors/routing/metadata/record_table.hpp"
#include "admin/operations/access/api_role.hpp"
#include "devices/persons.hpp"

#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// The second factor of a dashboard user.
struct totp_state {
  bool required = false;      ///< of this user, whatever the settings say
  std::string secret{};       ///< empty until the enrolment begins
  std::int64_t used_step = 0; ///< the time step of the last accepted code

  /// The first accepted code confirms the secret.
  bool is_enrolled() const noexcept { return used_step != 0; }
};

/// Who checks a user's password. For all but `local`, it also decides the role.
enum class user_backend : std::uint8_t { local, ldap, oidc };

struct person {
  static constexpr std::size_t name_max = 100;   ///< bytes
  static constexpr std::size_t password_min = 8; ///< likewise
  /// These keep the names of the back ends apart from those of local users.
  static constexpr std::string_view directory_prefix = "ldap:";
  static constexpr std::string_view provider_prefix = "oidc:";

  std::string name;
  std::string hash; ///< of the password, see `auth::password_hash`
  api_role role = api_role::viewer;
  std::string description{};
  /// Changes with password and role: tokens of before are over then.
  std::string version{};
  bool has_payloads_scope = false;
  user_backend backend = user_backend::local;
  std::int64_t password_set_ms = 0; ///< 0: unknown
  totp_state totp{};
  std::string tenant{}; ///< to which the role is limited; empty: none
  /// The administrators who have set the password or the role while jobs needed
  /// approval. They may be able to log in as this user.
  devices::person_list sponsors{};
  /// The user gets it by changing the password, and tells it to the person who
  /// then removes the sponsors. It ends with the user's logins.
  std::string confirmation_code{};
  /// These two identify an OpenID Connect user, and `name` derives from them.
  std::string issuer{};
  std::string subject{};
  /// The provider's name for the user. It can change, and need not be unique.
  std::string display_name{};

  bool sees_payloads() const noexcept {
    return role == api_role::administrator
           || (role == api_role::viewer && has_payloads_scope);
  }
};

/// The roles that `is_user_role` accepts, for error messages.
inline constexpr std::string_view user_role_names =
  "administrator, viewer or auditor, or a tenant's ns:NAME::administrator, "
  "ns:NAME::viewer or ns:NAME::publisher";
bool is_user_role(const scoped_role& role);
bool is_user_name(std::string_view name);
/// The user, followed by the sponsors.
devices::person_list persons_of(const person& user);
std::string_view backend_name(user_backend backend);
/// The `person::name` of an OpenID Connect user.
std::string provider_user_name(const std::string& issuer,
                               const std::string& subject);

std::string to_record(const person& x);
std::optional<person> person_from(std::string_view record);
/// The dashboard users, by name.
actors::record_table<person> person_table(actors::record_board& records);
/// As it is shown.
boost::json::object person_object(const person& x);

/// Invalidates the user's tokens, once the change is stored.
void end_logins(person& user);
/// Takes some hundredths of a second. @returns why it is refused, or nothing.
std::string set_password(person& of, std::string_view password);
/// Gives a user with sponsors a `confirmation_code`.
void offer_confirmation(person& user);
bool has_password(const person& of, std::string_view password);

/// Tokens that any node of the cluster takes: a signed text with name, version
/// and end. Thread-safe.
class login_tokens {
public:
  using clock = std::chrono::system_clock;
  static constexpr std::chrono::hours lifetime{8}; ///< at most

  /// @param records  outlives this.
  explicit login_tokens(actors::record_board& records);

  /// May wait, the first time in a cluster. @returns empty: no majority
  /// answers.
  std::string make(const person& of, std::int64_t now_ms,
                   std::chrono::milliseconds valid_for = lifetime);
  /// @returns whose it is; nullopt: it is none, or over.
  std::optional<person> check(std::string_view token, std::int64_t now_ms);
  /// It is refused from now on; may wait. @returns false: no majority answers.
  bool end(std::string_view token, std::int64_t now_ms);

private:
  std::string key(bool make_one);
  std::string sign(std::string_view text, std::string_view with) const;

  actors::record_table<person> users_;
  actors::text_table signing_key_;
  /// The tokens of those who have logged out, until they expire.
  actors::text_table ended_;
};

} // namespace troupe::admin
