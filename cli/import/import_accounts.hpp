#pragma once
// The users and ACL rows of an import, which may be millions.

#include "auth/user_table.hpp"
#include "base/packed_map.hpp"
#include "cli/import/import_rule.hpp"

#include <functional>

namespace troupe::cli {

/// What identifies a built-in user.
enum class user_key : std::uint8_t { user_name, client_id };

/// Keeps them sorted and compressed, and writes `auth.users.import_file`.
class import_accounts {
public:
  /// @returns the place of a different user of that name, who stays.
  std::optional<import_place> add_user(user_key key, const auth::user& user,
                                       const import_place& from);
  /// @param rule  has at most one name, and no condition but QoS and RETAIN.
  /// @param rank  orders the rows of a name; equal ones keep their order.
  void add_acl_row(const import_rule& rule, std::uint64_t rank);
  /// Adds a line that begins with `kind`, unless it has this name already.
  /// @param kind  `key` or `tenant`
  void add_record(const std::string& kind, const std::string& name,
                  const std::string& text);

  bool empty() const { return text_bytes_ == 0; }
  std::size_t users() const { return users_; }
  std::size_t acl_rows() const { return acl_rows_; }

  /// The users with names, as a users file.
  std::string users_text() const;
  /// A name's rows that one record has no room for are replaced by a denial.
  /// @param on_overflow  gets each such name; that of all clients is empty.
  std::string
  text(const std::function<void(std::string_view)>& on_overflow) const;

private:
  /// The revision of a user is the index in `files_`, and the line.
  base::packed_map all_;
  std::vector<std::string> files_;
  std::size_t users_ = 0;
  std::size_t acl_rows_ = 0;
  std::size_t text_bytes_ = 0; ///< at most
};

} // namespace troupe::cli
