#pragma once
// The variables of EMQX, and the container in which it runs.

#include "cli/import/compose_file.hpp"
#include "cli/import/import_draft.hpp"

#include <optional>

namespace troupe::cli {

struct emqx_environment {
  import_place at;         ///< Its file is empty if no such file was named.
  env_variables variables; ///< only those that begin with `EMQX_`
  int major_version = 0;   ///< of the image; 0: not known
  std::optional<int> minor_version;
  /// The files that nothing mounts are those of EMQX's own image.
  bool has_stock_files = false;
  /// The data directory is not mounted, so it is new in each container.
  bool has_fresh_data = false;
  /// A volume or a custom image may have files that the import cannot see.
  bool hides_files = false;
  /// Absent unless EMQX runs in a container with its own network.
  std::optional<std::vector<compose_ports>> published;

  bool is_known() const { return !at.file.empty(); }
};

/// Whether it is a Compose file or a file of variables.
bool is_environment_file(const import_file& file);

/// Reads such files among the named ones, and adds the files that the container
/// mounts to `from`.
/// @param service  of the Compose file; if empty, the one that runs EMQX.
/// @throws std::runtime_error  a file is malformed or missing, or it is not
///                             clear which service is meant
emqx_environment read_emqx_environment(import_draft& into, import_files& from,
                                       const std::string& service);

/// Binds each listener to the address at which the container publishes its
/// port, or to loopback if it publishes it nowhere.
void bind_as_published(import_draft& into, const emqx_environment& environment);

} // namespace troupe::cli
