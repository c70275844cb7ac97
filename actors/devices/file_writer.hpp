#pragma once
// Writes one firmware file to the shards.

#include "base/result.hpp"
#include "devices/file_digest.hpp"
#include "devices/file_record.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {

struct device_shared;

struct file_upload {
  std::string name{};
  std::string tenant{};
  std::optional<std::uint64_t> size{}; ///< if it is known in advance
  std::string sha256{};  ///< in lower case; empty: any content is accepted
  bool replaces = false; ///< The name may belong to a file of this tenant.
};

/// The methods block. After `begin` has succeeded, the caller ends with a
/// successful `finish` or with `discard`. A later upload of the same name and
/// tenant supersedes this one, so an upload that has lost its node does not
/// keep the name.
class file_writer {
public:
  file_writer(device_shared& node, file_upload request);

  base::result<void> begin();
  /// Returns when the part is committed. Only the last part may be shorter than
  /// `devices::file_part_bytes`.
  base::result<void> write_part(std::string_view bytes);
  /// Makes the file exist.
  base::result<devices::firmware_file> finish();
  /// Marks the written parts as unused. If that fails, the leader of shard 0
  /// later discards the upload as abandoned.
  void discard();

private:
  base::result<void> check_name(const devices::file_record& record) const;
  base::result<void> check_size(std::uint64_t size) const;
  base::result<void> check_is_current(const devices::file_record& record) const;
  /// Counts the files and uploads of all other names.
  void measure_others();
  base::result<void> report_progress();

  device_shared& node_;
  const file_upload request_;
  const std::string record_name_;
  devices::firmware_file file_; ///< as `file_record::upload` has it
  devices::file_digest sha256_{"SHA256"};
  devices::file_digest sm3_{"SM3"};
  std::uint64_t written_bytes_ = 0;
  std::uint32_t proposed_parts_ = 0;
  std::uint64_t other_bytes_ = 0;
  std::size_t other_names_ = 0;
  // The parts of these two that belong to the upload's tenant.
  std::uint64_t tenant_bytes_ = 0;
  std::size_t tenant_names_ = 0;
  std::uint64_t tenant_percent_ = 0;
};

} // namespace troupe::actors
