#pragma once
// The records of the built-in database, and the tables that logins and ACL
// checks search.

#include "auth/subject_acl.hpp"
#include "server/access/shared_access.hpp"

#include <array>
#include <map>

namespace troupe::server {

// A user's record is a line of a users file, and that of ACL rules is their
// JSON. An empty record stands for a deleted one, so that no import adds it
// again.

constexpr std::string_view record_prefix(user_kind kind) {
  return kind == user_kind::user_name ? "user/" : "clientid/";
}
constexpr std::string_view record_prefix(rule_subject of) {
  return of == rule_subject::client ? "rules/client/"
         : of == rule_subject::user ? "rules/user/"
                                    : "rules/all";
}
/// It exists from the first user on, and outlives the last one.
inline constexpr std::string_view login_required_key = "access/login-required";
/// It exists from the start of the first import on, and lists the digests of
/// the files that have been added.
inline constexpr std::string_view imports_key = "access/imports";

/// Takes changed records, and makes new immutable tables of them, which share
/// all unchanged parts with the earlier ones. For one thread.
class account_tables {
public:
  explicit account_tables(log_writer& log) : log_(log) {}

  /// Call it at most once for a key before each `finish`.
  /// @param value  empty if the record is gone
  void change(std::string_view key, std::string_view value);
  /// @returns whether the changes have only added users.
  bool finish();

  /// Each of these is null while it would be empty.
  std::shared_ptr<const auth::user_table> users(user_kind kind) const {
    return users_[static_cast<std::size_t>(kind)].all;
  }
  std::shared_ptr<auth::subject_acl> rules() const { return rules_; }

private:
  struct user_parts {
    struct edit {
      std::set<std::string> removed;
      std::string added; ///< lines
    };
    /// A change reads the users of its part again, and no others.
    std::array<std::shared_ptr<const auth::user_table>, 1'024> parts;
    std::map<std::size_t, edit> edits; ///< by part
    std::shared_ptr<const auth::user_table> all;
  };

  void change_user(user_parts& users, std::string_view name,
                   std::string_view line);
  void change_rules(rule_subject of, const std::string& name,
                    std::string_view text);
  void finish_users(user_parts& users);
  std::shared_ptr<const auth::user_table> part_of(std::string&& text) const;

  log_writer& log_;
  std::array<user_parts, 2> users_;
  std::shared_ptr<auth::subject_acl> rules_;
  std::shared_ptr<auth::subject_acl> next_rules_; ///< null without changes
  bool only_adds_users_ = true;
};

/// The rules of a record; none if it is unreadable.
boost::json::array rules_in(std::string_view record);

} // namespace troupe::server
