#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of who may connect and who may do what.
namespace troupe::config {

template <>
inline constexpr std::string_view about<auth> =
  "Authentication of clients. The broker checks the client certificate first "
  "and then the password file, and the first one that knows the client "
  "decides. See docs/reference/security.md.";

template <>
inline const auto fields<auth> = field_list{
  field{&auth::timeout,
        "timeout",
        {100ms, 10min},
        reload::hot,
        "A client is refused if its authentication takes longer than this."},
  field{&auth::bans_file,
        "bans_file",
        {0, 4'096, "bytes"},
        reload::cold,
        "Path of a file of bans, which are added before the listeners open. "
        "The same content is added only once, so a lifted ban stays lifted."},
  field{&auth::explicit_head_office, "explicit_head_office", reload::hot,
        "Whether, once a tenant exists, a client without one is refused unless "
        "its user, its "
        "back end or its listener names the namespace `@head-office`. "
        "Otherwise such a client reaches the topics of all tenants. A device "
        "has the grant in a group of the head office."}};

template <>
inline constexpr std::string_view about<auth_users> =
  "Users with passwords. `troupe passwd` writes the file.";

template <>
inline const auto fields<auth_users> = field_list{
  field{&auth_users::file,
        "file",
        {0, 4'096, "bytes"},
        reload::hot,
        "Path of the password file. There is none if this is empty."},
  field{&auth_users::clientid_file,
        "clientid_file",
        {0, 4'096, "bytes"},
        reload::hot,
        "Path of a second password file, whose names are client IDs. Such a "
        "client may send any user name that has no password, so let its ACL "
        "rules use the client ID."},
  field{&auth_users::import_file,
        "import_file",
        {0, 4'096, "bytes"},
        reload::cold,
        "Path of a file from `troupe import`, whose users, ACL rules, API "
        "keys and tenants are stored before the listeners open. It never "
        "undoes a change of them, or the deletion of a user, an ACL rule or a "
        "key."},
  field{&auth_users::precedence, "precedence", reload::cold,
        "Whose password a client needs if both its client ID and its user name "
        "have one. The user name's password is needed in any case."},
  field{&auth_users::unknown, "unknown", reload::cold,
        "What happens to a user name that is not in the file: the next "
        "authenticator is asked, or the client is refused."},
  field{&auth_users::scram, "scram", reload::hot,
        "Whether clients may log in with SCRAM-SHA-256 (MQTT 5.0 enhanced "
        "authentication), which never sends the password."},
  field{
    &auth_users::hash_algorithm, "hash_algorithm", reload::hot,
    "How new passwords from the HTTP API are hashed. The salted digests, "
    "such as sha256, let a fleet log in quickly, but are safe only for long "
    "random passwords. `plain` is stored as sha256."},
  field{&auth_users::bcrypt_cost,
        "bcrypt_cost",
        {4, 16, "doublings"},
        reload::hot,
        "The cost of new bcrypt hashes, which EMQX calls salt_rounds."},
  field{&auth_users::pbkdf2_iterations,
        "pbkdf2_iterations",
        {1'000, 5'000'000, "iterations"},
        reload::hot,
        "The number of iterations of new pbkdf2 hashes, which use SHA-256."},
  field{&auth_users::hashed_with,
        "hashed_with",
        {0, 64, "bytes"},
        reload::hot,
        "How the hashes that are uploaded to the HTTP API were made, such as "
        "`sha256-prefix` or `pbkdf2-sha512:4096`. If this is empty, each "
        "upload has to name its algorithm."},
  field{&auth_users::hash_threads,
        "hash_threads",
        {1, 64, "threads"},
        reload::cold,
        "Number of low-priority threads that verify passwords. Wrong passwords "
        "can keep at most this many cores busy."},
  field{&auth_users::hash_queue,
        "hash_queue",
        {1, 1'000'000, "clients"},
        reload::cold,
        "Maximum number of clients that wait for password verification. "
        "Further clients are refused with 0x89 (Server busy)."},
  field{&auth_users::cache_entries,
        "cache_entries",
        {0, 100'000'000, "passwords"},
        reload::cold,
        "Number of successful verifications that are cached, so that a client "
        "that reconnects needs no password hash. An entry takes 17 bytes and "
        "does not contain the password."}};

template <>
inline constexpr std::string_view about<auth_certificate> =
  "Authentication with TLS client certificates. The listener must request them "
  "with ssl_options.verify.";

template <>
inline const auto fields<auth_certificate> = field_list{
  field{&auth_certificate::enable, "enable", reload::hot,
        "Whether a verified certificate authenticates a client, which then "
        "needs no password."},
  field{&auth_certificate::user_name, "user_name", reload::hot,
        "Which part of the certificate is the user name: the common name, the "
        "whole subject, or the SHA-256 of the certificate."},
  field{&auth_certificate::user_must_exist, "user_must_exist", reload::hot,
        "Whether only user names that are in auth.users.file are accepted."}};

template <>
inline constexpr std::string_view about<auth_guard> =
  "Protection against password guessing by MQTT clients.";

template <>
inline const auto fields<auth_guard> = field_list{
  field{&auth_guard::max_failures,
        "max_failures",
        {1, 1'000'000, "logins"},
        reload::hot,
        "After this many different wrong passwords for one user from one "
        "address within the window, that user is locked for that address."},
  field{
    &auth_guard::max_address_failures,
    "max_address_failures",
    {1, 1'000'000'000, "logins"},
    reload::hot,
    "After this many wrong guesses from one address within the window, each "
    "user who has not logged in from there before gets only one attempt."},
  field{&auth_guard::window,
        "window",
        {1s, 24h},
        reload::hot,
        "The period in which failed logins are counted."},
  field{
    &auth_guard::lock,
    "lock",
    {1s, 24h},
    reload::hot,
    "How long a lock lasts. Locked clients are refused with 0x8A (Banned)."}};

template <>
inline constexpr std::string_view about<auth_acl> =
  "The access control list (ACL) decides which topics clients may publish and "
  "subscribe to. Without ACL rules everything is allowed. See "
  "docs/operating/acl.md.";

template <>
inline const auto fields<auth_acl> = field_list{
  field{&auth_acl::file,
        "file",
        {0, 4'096, "bytes"},
        reload::hot,
        "Path of the ACL file. There is none if this is empty."},
  field{&auth_acl::deny, "deny_action", reload::hot,
        "What happens when a client publishes to a topic that is not allowed: "
        "the message is refused (0x87 in MQTT 5.0), or the client is "
        "disconnected with that reason."},
  field{&auth_acl::sees_delayed_prefix, "sees_delayed_prefix", reload::hot,
        "Whether the ACL is asked about $delayed/{seconds}/{topic} instead of "
        "the topic, as in EMQX 4. A client that may delay messages can then "
        "reach topics that it may not publish to. The ACL has to allow both "
        "for Wills, registered devices, clients with a mountpoint, and topics "
        "that begin with $."},
  field{&auth_acl::sees_rewritten_filter, "sees_rewritten_filter", reload::hot,
        "Whether the ACL is asked about the filter that rewrite.rules make of "
        "a subscription, as in EMQX 4.0 to 4.2, instead of the filter that the "
        "client sent. For messages, it always sees the old topic."},
  field{&auth_acl::check_all_wills, "check_all_wills", reload::hot,
        "Whether the ACL also decides about the Wills of superusers and of "
        "listeners with enable_authz = false, as in EMQX 4.4. Such a client "
        "connects without its Will if that is denied."},
  field{&auth_acl::outage_wait,
        "outage_wait",
        {0s, 1h},
        reload::hot,
        "How long a connected client waits for an ACL source that fails, "
        "before it is disconnected without an acknowledgement."},
  field{&auth_acl::cache_entries,
        "cache_entries",
        {0, 65'536, "decisions"},
        reload::hot,
        "Number of ACL decisions that are cached for each client until the ACL "
        "rules change."},
  field{
    &auth_acl::cache_ttl,
    "cache_ttl",
    {0ms, 24h},
    reload::hot,
    "How long a decision is cached if it does not come from the ACL file."}};

template <>
inline constexpr std::string_view about<auth_cache> =
  "Each node caches the answers of its authentication and authorization back "
  "ends. See docs/reference/backends.md.";

template <>
inline const auto fields<auth_cache> = field_list{
  field{&auth_cache::cache_ttl,
        "cache_ttl",
        {0ms, 24h},
        reload::cold,
        "How long an answer is cached; a refused login at most 4 seconds. 0 "
        "turns the cache off."},
  field{&auth_cache::max_count,
        "max_count",
        {0, 100'000'000, "answers"},
        reload::cold,
        "Maximum number of cached answers of each back end."},
  field{&auth_cache::authentication, "authentication", reload::cold,
        "Whether the answers of authenticators are cached."},
  field{&auth_cache::authorization, "authorization", reload::cold,
        "Whether the answers of ACL sources are cached for the whole node. If "
        "false, only the connection that has asked reuses an answer."}};

template <>
inline constexpr std::string_view about<authorization> =
  "The end of the authorization chain. docs/reference/backends.md describes "
  "`[[authorization.sources]]` and `[[authentication]]`.";

template <>
inline const auto fields<authorization> = field_list{
  field{&authorization::no_match, "no_match", reload::hot,
        "The decision if no ACL rule matches. With auto, the ACL file's "
        "no_match decides. If that is not set either, the request is denied "
        "when there is an ACL file or an ACL source, or when the client has an "
        "ACL from its login or an allow rule of its own."}};

template <>
inline constexpr std::string_view about<flapping_detect> =
  "Detection of clients that connect and disconnect repeatedly.";

template <>
inline const auto fields<flapping_detect> = field_list{
  field{&flapping_detect::enable, "enable", reload::hot,
        "Whether flapping clients are banned temporarily."},
  field{&flapping_detect::max_count,
        "max_count",
        {1, 1'000'000, "disconnections"},
        reload::hot,
        "Maximum number of disconnections of one client within window_time."},
  field{&flapping_detect::window_time,
        "window_time",
        {1s, 24h},
        reload::hot,
        "The period in which disconnections are counted."},
  field{&flapping_detect::ban_time,
        "ban_time",
        {1s, 8'760h},
        reload::hot,
        "How long a flapping client is banned."}};

} // namespace troupe::config
