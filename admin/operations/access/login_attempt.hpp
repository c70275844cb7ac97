#pragma once
// Checks the credentials of a dashboard user: the password, here or in the
// directory, then the TOTP code. Wrong ones count towards locks. An OpenID
// provider checks both itself.

#include "admin/operations/access/login_limits.hpp"
#include "admin/operations/access/login_policy.hpp"
#include "base/result.hpp"

#include <string>
#include <variant>

namespace troupe::actors {
class node;
} // namespace troupe::actors

namespace troupe::admin {

struct provider_verdict;

/// Why a login has not succeeded.
struct login_refusal {
  enum class kind : std::uint8_t {
    wrong_password, ///< or an unknown name
    locked,
    code_missing, ///< the password is right, and the user has to send a code
    wrong_code,   ///< or one that was used already
    directory_failed,
    provider_failed,
    other, ///< `error` says why
  };
  kind why = kind::wrong_password;
  login_limits::lock lock{};
  base::error error{}; ///< with the last three kinds
  /// With `code_missing`, for a user who has yet to enrol.
  std::string new_secret{};
};

using login_result = std::variant<person, login_refusal>;

/// One request's attempt. Its methods block, so they are for worker threads.
class login_attempt {
public:
  /// @param node  outlives this.
  login_attempt(actors::node& node, login_policy policy, std::string name,
                std::string address);

  /// @param code  empty if the request has none
  login_result with_password(std::string_view password, std::string_view code);
  /// The policy has to have a directory.
  login_result with_directory(const std::string& password,
                              std::string_view code);
  /// The policy has to have a provider. The verdict replaces the name.
  login_result with_provider(const provider_verdict& verdict);
  /// Checks the password alone, for a user who is logged in already.
  login_result confirm_password(std::string_view password);

  /// The name that the attempt counts for, in the spelling of the user list.
  const std::string& name() const { return name_; }

private:
  std::optional<login_refusal> find_lock() const;
  login_refusal count_failure(login_refusal::kind why) const;
  login_result check_password(std::string_view password) const;
  /// Creates or updates the user, with the role that the back end gave.
  /// @param described  has what the back end knows, except for the role
  login_result adopt(person described, base::result<scoped_role> role) const;
  login_result finish(const person& user, std::string_view code) const;
  login_result begin_enrolment(const person& user) const;
  login_result use_code(const person& user, std::string_view code) const;

  actors::node& node_;
  const login_policy policy_;
  std::string name_;
  const std::string address_;
};

} // namespace troupe::admin
