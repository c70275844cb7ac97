#pragma once
// Operations on firmware files.

#include "admin/operations/operation.hpp"

#include <functional>

namespace troupe::actors {
struct file_upload;
} // namespace troupe::actors

namespace troupe::admin::ops {

// The replies are rows with `name`, `namespace`, `size`, `sha256`, `sm3` and
// `created_at`. With a `tenant`, the files of all others are missing.

struct list_firmware_files {
  static constexpr operation_traits traits{.name = "file list",
                                           .scope = operation_scope::shared};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_firmware_files, (), (tenant))

struct show_firmware_file {
  static constexpr operation_traits traits{
    .name = "file show", .scope = operation_scope::shared, .replicated = true};
  std::string name{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_firmware_file, (), (name, tenant))

struct delete_firmware_file {
  static constexpr operation_traits traits{
    .name = "file delete", .changes = true, .replicated = true};
  std::string name{};
  std::string tenant{};
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(delete_firmware_file, (), (name, tenant))

/// Blocks, and returns the next bytes of a file; none at its end.
using byte_source = std::function<base::result<std::string>()>;

/// Stores a file at the rate of `devices.files.upload_rate`. It is no
/// `operation`, because its content cannot be sent to another node.
operation_result upload_firmware_file(actors::node& node,
                                      node_services& services,
                                      const std::string& caller_tenant,
                                      const actors::file_upload& upload,
                                      const byte_source& read);

} // namespace troupe::admin::ops
