#pragma once
// What the commands on a stopped broker's data directory share.

#include "base/result.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/user_eyes.hpp"
#include "server/text/text.hpp"
#include "shard/record_error.hpp"
#include "storage/error.hpp"

#include <cstdio>
#include <exception>
#include <filesystem>
#include <optional>
#include <unistd.h>

namespace troupe::cli {

/// Prints the failure, and returns its exit code.
inline int report_failure(const std::exception& why) {
  std::fprintf(stderr, "troupe: %s\n", why.what());
  const bool of_data =
    dynamic_cast<const storage::storage_error*>(&why) != nullptr
    || dynamic_cast<const shard::record_error*>(&why) != nullptr;
  return of_data ? server::exit_storage : server::exit_unavailable;
}

inline int report_failure(const base::error& why) {
  std::fprintf(stderr, "troupe: %s\n", server::printable(why.message).c_str());
  return why.kind == base::error_kind::unavailable ? server::exit_unavailable
                                                   : server::exit_storage;
}

/// A database writes as it opens: as the user who will run on it, if that one
/// can come there. A copy may be where only root does.
class owner_rights {
public:
  explicit owner_rights(const std::filesystem::path& directory) {
    as_.emplace(directory);
    if (::eaccess(directory.c_str(), R_OK | W_OK | X_OK) != 0)
      as_.reset();
  }

private:
  std::optional<server::user_eyes> as_;
};

} // namespace troupe::cli
