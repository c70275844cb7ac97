#pragma once
// What a table and JSON say of a user, before anything is made of it.

#include "auth/user_table.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::auth {

struct import_row {
  std::size_t line = 0;
  std::string name;
  std::optional<std::string> password;
  std::string hash;
  std::string salt;
  std::string superuser; ///< "true", "0", ...; empty: no
  std::string tenant;    ///< the `namespace` of EMQX 6; empty for global users

  /// The member that a column or key is for, or null.
  std::string* field(std::string_view key) {
    if (key == "user_id")
      return &name;
    if (key == "password")
      return &password.emplace();
    if (key == "password_hash")
      return &hash;
    if (key == "salt")
      return &salt;
    if (key == "namespace")
      return &tenant;
    return key == "is_superuser" ? &superuser : nullptr;
  }
};

inline constexpr std::string_view import_fields =
  "user_id, password or password_hash, salt, is_superuser";

// No message about a file of users repeats a cell or a value: if columns are
// shifted or the heading is missing, any of them can be a password.

} // namespace troupe::auth
