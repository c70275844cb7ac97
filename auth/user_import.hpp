#pragma once
// Users of other brokers, as text in and users out.

#include "auth/user_table.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::auth {

/// How EMQX made hashes that do not say it themselves: its file has them in
/// hexadecimal beside a salt of text.
struct hashed_with {
  hash_algorithm algorithm = hash_algorithm::salted_sha256;
  bool salt_first = false;      ///< `salt_position = prefix`
  std::uint32_t iterations = 0; ///< PBKDF2
  bool is_unsalted = false;     ///< `salt_position = disable`
  bool is_plain = false;        ///< The "hash" is the password with its salt.

  /// "sha256-suffix", "sha256-prefix", "sha256-disable", the same with sha512,
  /// sha, md5 or plain, "pbkdf2-sha256:N", "pbkdf2-sha512:N", "pbkdf2-sm3:N".
  static base::parsed<hashed_with> parse(std::string_view text);
};

/// @param hash  hexadecimal, or one that begins with `$` and names its
/// algorithm
base::parsed<password_hash>
hash_of_emqx(const std::optional<hashed_with>& known, const std::string& hash,
             const std::string& salt);

struct import_options {
  /// `user:password`, not a hash.
  bool plain = false;
  std::optional<hashed_with> hashes;
  user_limits limits;
};

struct imported_user {
  std::size_t line = 0;
  user who; ///< without a hash if there is a password
  std::optional<std::string> password;
};

/// Gives the user the hash that EMQX has stored, or the password within it.
/// @returns what is wrong with them, or an empty text.
std::string set_emqx_credential(imported_user& user,
                                const std::optional<hashed_with>& known,
                                const std::string& stored,
                                const std::string& salt);

struct imported_users {
  std::vector<imported_user> users;
  user_problems problems;
};

/// Reads users of other brokers. What the text is it says itself:
/// - lines `user:hash` of mosquitto, or `user:password` with `plain`
/// - a table as EMQX exports it or a spreadsheet saves it, whose first row
///   names the columns in any order and case: `user_id`, `password_hash` or
///   `password`, `salt`, `is_superuser`; commas, semicolons or tabs between
///   them
/// - JSON of EMQX: a list of objects with these fields
/// Computes no hash. Nothing of it is to be used if there are problems.
imported_users import_users(std::string_view text,
                            const import_options& options);

} // namespace troupe::auth
