#pragma once
// Operations on backups. Each replies with the status of one or more backups.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Writes a backup to any new directory, so it is only for `troupe ctl`.
struct back_up {
  static constexpr operation_traits traits{
    .name = "backup", .changes = true, .takes_long = true};
  std::string directory{};
  bool allow_unencrypted = false; ///< even if other nodes encrypt their data
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(back_up, (), (directory, allow_unencrypted))

/// Starts a backup in `storage.backup_dir`, and does not wait for it.
struct start_backup {
  static constexpr operation_traits traits{.name = "backups start",
                                           .changes = true};
  std::string name{};             ///< empty chooses one from the time
  bool allow_unencrypted = false; ///< even if other nodes encrypt their data
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(start_backup, (), (name, allow_unencrypted))

struct list_backups {
  static constexpr operation_traits traits{.name = "backups list",
                                           .scope = operation_scope::rows};
  operation_result run(const operation_context& context) const;
};

/// The schedule, the backups that it keeps, and its last failure.
struct show_backup_schedule {
  static constexpr operation_traits traits{.name = "backups schedule",
                                           .scope = operation_scope::shared};
  operation_result run(const control_context& context) const;
};

/// Deletes a backup in `storage.backup_dir`, or cancels it if it is running.
struct delete_backup {
  static constexpr operation_traits traits{.name = "backups delete",
                                           .changes = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(delete_backup, (), (name))

} // namespace troupe::admin::ops
