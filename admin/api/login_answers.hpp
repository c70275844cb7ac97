#pragma once
// Answers, audits and counts the logins of dashboard users, for all back ends.

#include "admin/api/api_call.hpp"
#include "admin/operations/access/login_attempt.hpp"
#include "admin/operations/audit/audit_entry.hpp"

#include <string>

namespace troupe::admin {

login_policy policy_in_force(api_server& api);

void audit_login(api_server& api, const api_request& request, api_caller who,
                 audit_kind kind, unsigned status, std::string detail = {});

/// Audits and logs a refusal, and returns its answer.
/// @param if_wrong  the answer to a wrong password
api_result refuse_login(api_server& api, const api_request& request,
                        const api_caller& who, const login_refusal& refusal,
                        api_result if_wrong);

/// Answers with a token or with the refusal.
/// @param who  as far as the attempt has found out
api_result answer_login(api_server& api, const api_request& request,
                        user_backend backend, const api_caller& who,
                        const login_result& result);

inline constexpr api_field caller_role_field =
  text("role", "The caller's role; ns:NAME::ROLE for a tenant's").must();
inline constexpr api_field caller_tenant_field =
  text("namespace", "The tenant to which the role is limited").or_null();
inline constexpr api_field caller_payloads_field =
  boolean("payloads", "Whether the caller may see payloads").must();
inline constexpr api_field display_name_field =
  text("display_name", "The readable name of an OpenID Connect user");
inline constexpr api_field login_token_fields[] = {
  text("token", "For the header Authorization: Bearer").must(),
  text("username",
       "The user's name; it begins with ldap: or oidc: for these back ends"),
  display_name_field,
  text("backend", "Where the password was checked").one_of("local|ldap|oidc"),
  caller_role_field,
  caller_tenant_field,
  caller_payloads_field,
  text("version", "The version of Troupe"),
  any("license", "Present for compatibility with EMQX"),
  integer("expires_in", "Seconds"),
  integer("password_expire_in_seconds",
          "Present if the password expires. At 0 or less, the token only "
          "allows changing the password"),
};
inline constexpr api_outcome got_login_token{
  200, "A token, which expires after dashboard.token_expired_time",
  object(login_token_fields)};

} // namespace troupe::admin
