#pragma once
// The services of a Docker Compose file, as far as they configure a program.

#include "cli/import/env_file.hpp"

#include <vector>

namespace troupe::cli {

struct compose_service {
  std::string name;
  import_place at;
  std::string image;
  /// A build, a command or the like may have changed the image's files.
  bool is_customized = false;
  bool extends_another = false;
  env_variables environment;
  /// With absolute paths. Optional files that are missing are not listed.
  std::vector<env_value> env_files;
  /// The absolute paths on the host, by those in the container. The path of a
  /// volume is empty.
  std::map<std::string, env_value> mounts;
};

/// Adds the file's services to `services`, and merges those that are there.
/// @param known  for interpolation
/// @throws std::runtime_error  the file is malformed
void read_compose_file(const import_file& file, const env_variables& known,
                       std::vector<compose_service>& services);

} // namespace troupe::cli
