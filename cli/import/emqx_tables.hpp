#pragma once
// The tables of an export of EMQX 5 and 6. emqx_bans and emqx_acl_tables
// have those of bans and ACL rules.

#include "cli/import/emqx_archive.hpp"
#include "cli/import/emqx_namespaces.hpp"

namespace troupe::cli {

inline constexpr const char* emqx_user_table = "emqx_authn_mnesia";
inline constexpr const char* emqx_acl_table = "emqx_acl";
inline constexpr const char* emqx_namespace_table = "emqx_mt_config";
inline constexpr const char* emqx_namespace_user_table = "emqx_authn_mnesia_ns";
inline constexpr const char* emqx_namespace_acl_table = "emqx_acl_ns";
inline constexpr const char* unknown_row_shape =
  "it does not have the form of EMQX 5.3 to 6.3";

/// The built-in authenticator whose users are wanted.
struct emqx_database {
  std::string chain; ///< `mqtt:global`, or the ID of a listener
  user_key key = user_key::user_name;
  auth::hashed_with hashes;
};

void import_emqx_users(import_draft& into, const emqx_archive& archive,
                       const emqx_database& database,
                       emqx_namespaces& namespaces);

/// Adds a note for each table and namespace whose content the import does not
/// read.
void note_other_emqx_tables(import_draft& into, const emqx_archive& archive);

/// @throws std::runtime_error  the term is of another kind
const erlang_term& expect_term(const erlang_term& term, erlang_term::kind what);
/// The items of a tuple of two.
/// @throws std::runtime_error  it is something else
std::span<const erlang_term, 2> expect_pair(const erlang_term& term);

} // namespace troupe::cli
