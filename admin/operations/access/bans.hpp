#pragma once
// Operations on bans, and on locks after wrong passwords.

#include "admin/operations/operation.hpp"

namespace troupe::auth {
struct ban;
} // namespace troupe::auth

namespace troupe::admin::ops {

/// The keys are EMQX's.
boost::json::object ban_object(const auth::ban& x);
/// The key by which bans are sorted and a list of them is continued.
std::string ban_key(const auth::ban& x);

struct list_bans {
  static constexpr operation_traits traits{.name = "ban list",
                                           .scope = operation_scope::shared};
  std::size_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_bans, (), (limit))

/// Bans clients, and disconnects those that are connected.
struct add_ban {
  static constexpr operation_traits traits{.name = "ban create",
                                           .changes = true};
  std::string as{}; ///< one of `auth::ban_kind_names`
  std::string who{};
  std::string reason{};
  std::optional<std::int64_t> until_ms{}; ///< since 1970; nullopt means forever
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(add_ban, (), (as, who, reason, until_ms))

struct delete_ban {
  static constexpr operation_traits traits{
    .name = "ban delete", .changes = true, .replicated = true};
  std::string as{}; ///< one of `auth::ban_kind_names`
  std::string who{};
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_ban, (), (as, who))

/// Adds all bans of a file, or none if the file has an error.
struct import_bans {
  static constexpr operation_traits traits{.name = "ban import",
                                           .changes = true};
  std::string file{}; ///< the name, for error messages
  std::string text{};
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(import_bans, (), (file, text))

/// Lets an address, or one user at it, connect again.
struct unlock_address {
  static constexpr operation_traits traits{
    .name = "ban unlock", .changes = true, .replicated = true};
  std::string address{};
  std::string user{};
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(unlock_address, (), (address, user))

} // namespace troupe::admin::ops
