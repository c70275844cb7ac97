#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

namespace troupe::config {

template <>
inline constexpr std::string_view about<dashboard> =
  "The dashboard, which the HTTP listener serves at `/`.";

template <>
inline const auto fields<dashboard> = field_list{
  field{&dashboard::root,
        "root",
        {0, 4'096, "bytes"},
        reload::cold,
        "Directory whose files are served instead of the built-in dashboard, "
        "for developing the dashboard. The built-in files are served if this "
        "is empty."},
  field{&dashboard::default_mfa, "default_mfa", reload::hot,
        "With `totp`, every local and LDAP user needs a code from an "
        "authenticator app to log in, and enrols at the next login."},
  field{&dashboard::password_expired_time,
        "password_expired_time",
        {0ms, 3'650 * 24h},
        reload::hot,
        "How long the password of a local dashboard user is valid. An expired "
        "password only allows changing it. With 0, passwords do not expire."},
  field{&dashboard::token_expired_time,
        "token_expired_time",
        {1s, 8h},
        reload::hot,
        "How long a dashboard user stays logged in. Applies to new logins."}};

template <>
inline constexpr std::string_view about<dashboard_ldap> =
  "The LDAP directory through which dashboard users log in.";

template <>
inline const auto fields<dashboard_ldap> = field_list{
  field{&dashboard_ldap::enable, "enable", reload::hot,
        "Whether dashboard users can log in through the directory. Local users "
        "can log in in either case."},
  field{&dashboard_ldap::server,
        "server",
        {0, 4'096, "bytes"},
        reload::hot,
        "HOST or HOST:PORT. The default port is 389, or 636 with TLS."},
  field{&dashboard_ldap::username,
        "username",
        {0, 4'096, "bytes"},
        reload::hot,
        "The DN of the account that searches. If this is empty, searches are "
        "anonymous."},
  secret(field{&dashboard_ldap::password,
               "password",
               {0, 4'096, "bytes"},
               reload::hot,
               "The password of that account, or `file://PATH` for the content "
               "of a file."}),
  field{&dashboard_ldap::base_dn,
        "base_dn",
        {0, 4'096, "bytes"},
        reload::hot,
        "The DN below which users are searched."},
  field{&dashboard_ldap::filter,
        "filter",
        {0, 4'096, "bytes"},
        reload::hot,
        "The filter that finds the entry of a user. `${username}` is the name "
        "that the user has typed."},
  field{&dashboard_ldap::username_attribute,
        "username_attribute",
        {1, 256, "bytes"},
        reload::hot,
        "The attribute that has the unique name of a user, such as "
        "`sAMAccountName` in Active Directory."},
  field{&dashboard_ldap::group_base_dn,
        "group_base_dn",
        {0, 4'096, "bytes"},
        reload::hot,
        "The DN below which group_filter searches. If this is empty, base_dn "
        "is used."},
  field{&dashboard_ldap::group_filter,
        "group_filter",
        {0, 4'096, "bytes"},
        reload::hot,
        "The filter that finds the groups of a user, with `${dn}` or "
        "`${username}`. If this is empty, the user's attribute `memberOf` "
        "lists them."},
  field{&dashboard_ldap::nested_groups, "nested_groups", reload::hot,
        "Whether the groups that contain a user's groups count too. They are "
        "found by `memberOf`, or by a group_filter with `${dn}`."},
  field{&dashboard_ldap::roles, "roles", reload::hot,
        "Entries `ROLE=GROUP_DN`, or `ROLE=*` for all users. The first one "
        "that matches gives the role, and a user without a role is refused. "
        "DNs contain commas, so this has to be an array in the file."},
  field{&dashboard_ldap::query_timeout,
        "query_timeout",
        {1ms, 1min},
        reload::hot,
        "How long the directory may take for one login."},
  field{&dashboard_ldap::tls, "ssl.enable", reload::hot,
        "Whether to connect with TLS (LDAPS). Without it, passwords cross the "
        "network unencrypted. Any other setting of `ssl` makes `true` the "
        "default."},
  field{&dashboard_ldap::tls_verify, "ssl.verify", reload::hot,
        "Whether the server's certificate and its name are verified."},
  field{&dashboard_ldap::cacertfile,
        "ssl.cacertfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the CAs to trust instead of the system's."},
  field{&dashboard_ldap::certfile,
        "ssl.certfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the certificate to present to the server."},
  field{&dashboard_ldap::keyfile,
        "ssl.keyfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of that certificate's key."},
  field{&dashboard_ldap::server_name,
        "ssl.server_name_indication",
        {0, 4'096, "bytes"},
        reload::hot,
        "The name in the server's certificate, if it differs from the host."}};

template <>
inline constexpr std::string_view about<dashboard_oidc> =
  "The OpenID Connect provider through which dashboard users log in.";

template <>
inline const auto fields<dashboard_oidc> = field_list{
  field{&dashboard_oidc::enable, "enable", reload::hot,
        "Whether dashboard users can log in through the provider. Local users "
        "can log in in either case."},
  field{&dashboard_oidc::issuer,
        "issuer",
        {0, 4'096, "bytes"},
        reload::hot,
        "The provider's URL, exactly as in its tokens. With another issuer, "
        "all its users become other persons."},
  field{&dashboard_oidc::clientid,
        "clientid",
        {0, 4'096, "bytes"},
        reload::hot,
        "The ID of the client that is registered at the provider."},
  secret(field{&dashboard_oidc::secret,
               "secret",
               {0, 4'096, "bytes"},
               reload::hot,
               "The client's secret, or `file://PATH` for the content of a "
               "file. It is empty for a public client."}),
  field{&dashboard_oidc::dashboard_addr,
        "dashboard_addr",
        {0, 4'096, "bytes"},
        reload::hot,
        "The URL at which browsers open the dashboard. The client's redirect "
        "URI is this URL followed by `/api/v5/sso/oidc/callback`."},
  field{&dashboard_oidc::scopes, "scopes", reload::hot,
        "The scopes to request. `openid` is always requested."},
  field{
    &dashboard_oidc::name_var,
    "name_var",
    {1, 256, "bytes"},
    reload::hot,
    "The readable name of a user, in which `${CLAIM}` stands for a claim. If "
    "that is missing, `email` or `sub` is shown. The name gives no rights."},
  field{&dashboard_oidc::roles_claim,
        "roles_claim",
        {1, 256, "bytes"},
        reload::hot,
        "The claim with the user's groups or roles, in the ID token or else "
        "from the UserInfo endpoint. Dots lead into objects, as in "
        "`realm_access.roles`."},
  field{&dashboard_oidc::roles, "roles", reload::hot,
        "Entries `ROLE=VALUE` for values of roles_claim, or `ROLE=*` for all "
        "users. The first one that matches gives the role, and a user without "
        "a role is refused."},
  field{&dashboard_oidc::preferred_auth_methods, "preferred_auth_methods",
        reload::hot,
        "How the secret is sent. The first method that the provider lists is "
        "used."},
  field{&dashboard_oidc::request_timeout,
        "request_timeout",
        {1ms, 1min},
        reload::hot,
        "How long the provider may take to begin a login, and to finish it."},
  field{&dashboard_oidc::tls_verify, "ssl.verify", reload::hot,
        "Whether the server's certificate and its name are verified."},
  field{&dashboard_oidc::cacertfile,
        "ssl.cacertfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the CAs to trust instead of the system's."},
  field{&dashboard_oidc::certfile,
        "ssl.certfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of the certificate to present to the server."},
  field{&dashboard_oidc::keyfile,
        "ssl.keyfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "PEM file of that certificate's key."}};

} // namespace troupe::config
