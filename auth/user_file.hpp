#pragma once
// The file of users: read whole, edited, replaced in one step.

#include "auth/user_table.hpp"
#include "base/whole_file.hpp"

#include <filesystem>
#include <map>
#include <string>
#include <string_view>

namespace troupe::auth {

/// The line of a file without users that says that this is meant. Without it a
/// broker takes the file for a copy that failed.
inline constexpr std::string_view no_users_line = "# no users";
inline constexpr std::string_view no_user_at_all =
  " contains no user, so no client could log in. If a copy failed, copy the "
  "file again. If you intend this, add the line \"# no users\" to the file";
bool says_no_users(std::string_view text);
/// `text` with that line if `users` is 0, and without it otherwise.
std::string with_no_users_line(std::string text, std::size_t users);

/// Changes to a file of users. Comments and the order of lines stay.
class user_edit {
public:
  explicit user_edit(std::shared_ptr<const user_table> from)
    : from_(std::move(from)) {}

  bool has(std::string_view name) const;
  /// Adds a user at the end, or replaces its line.
  void put(const user& x);
  /// @returns false if there is none.
  bool remove(std::string_view name);
  /// The file as it is to be.
  std::string text() const;

private:
  std::shared_ptr<const user_table> from_;
  /// Offset of a line of the old text to its new text; empty: removed.
  std::map<std::size_t, std::string> changed_;
  std::vector<std::string> added_; ///< lines; empty: removed again
  std::map<std::string, std::size_t, std::less<>> added_at_;
};

} // namespace troupe::auth
