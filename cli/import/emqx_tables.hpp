#pragma once
// The tables of an export of EMQX 5. emqx_bans has those of bans.

#include "cli/import/emqx_archive.hpp"
#include "cli/import/emqx_listeners.hpp"

namespace troupe::cli {

inline constexpr const char* emqx_user_table = "emqx_authn_mnesia";
inline constexpr const char* emqx_acl_table = "emqx_acl";

/// The built-in authenticator whose users are wanted.
struct emqx_database {
  std::string chain; ///< `mqtt:global`, or the ID of a listener
  user_key key = user_key::user_name;
  auth::hashed_with hashes;
  bool is_plain = false; ///< Only the salt's position in `hashes` counts.
};

void import_emqx_users(import_draft& into, const emqx_archive& archive,
                       const emqx_database& database);

void import_emqx_acl_rows(import_draft& into, const emqx_archive& archive,
                          const std::vector<emqx_listener>& listeners);

/// Adds a note for each table whose rows the import does not read.
void note_other_emqx_tables(import_draft& into, const emqx_archive& archive);

/// @throws std::runtime_error  the term is of another kind
const erlang_term& expect_term(const erlang_term& term, erlang_term::kind what);
/// The items of a tuple of two.
/// @throws std::runtime_error  it is something else
std::span<const erlang_term, 2> expect_pair(const erlang_term& term);

} // namespace troupe::cli
