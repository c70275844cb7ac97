#pragma once
// What the variables and the image mean for the settings of EMQX 4 and 5.
// Each function throws std::runtime_error for a value that it cannot know.

#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx_environment.hpp"

namespace troupe::cli {

/// Goes by the image's tag, or else by the names of the variables.
/// @throws std::runtime_error  there are variables of both versions
bool is_emqx4_environment(const emqx_environment& environment);

/// Gives `from` what EMQX's image has in the files that nobody has supplied.
void assume_image_files(import_files& from, const emqx_environment& environment,
                        bool is_version_4);

/// Call it after the files have been read.
void apply_emqx_variables(import_draft& into,
                          const emqx_environment& environment,
                          hocon_value& conf);

/// Call it before the files are read.
void apply_emqx4_variables(import_draft& into,
                           const emqx_environment& environment,
                           emqx4_conf& conf);

/// The image's start script sets `max_connections` unless a variable does, and
/// so overrides a mounted emqx.conf. Call it after the files have been read.
void apply_emqx4_image_limits(const emqx_environment& environment,
                              emqx4_conf& conf);

/// The names in `EMQX_LOADED_PLUGINS` or `EMQX_LOADED_MODULES`.
std::vector<std::string> names_in_variable(const emqx_environment& environment,
                                           const std::string& variable);

} // namespace troupe::cli
