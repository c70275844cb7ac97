#pragma once
// Files of environment variables, as Docker Compose reads them.

#include "cli/import/import_files.hpp"
#include "cli/import/import_rule.hpp"

#include <map>
#include <string>
#include <string_view>

namespace troupe::cli {

struct env_value {
  std::string text;
  import_place at;
  /// A variable that the value needs, and that no file sets; may be empty.
  std::string unresolved{};
};
using env_variables = std::map<std::string, env_value>;

/// Replaces `$NAME`, `${NAME}`, its forms with `-`, `+` and `?`, and `$$`.
/// @throws std::runtime_error  a brace is not closed
env_value interpolated(std::string_view text, const import_place& at,
                       const env_variables& known);

/// @param name  what the message calls the value
/// @throws std::runtime_error  the value needs a variable that no file sets
void demand_resolved(const std::string& name, const env_value& value);

/// Reads lines `NAME=VALUE`, with `export`, quotes and comments.
/// @param outer  for interpolation. If it is null, `$` has no meaning.
/// @throws std::runtime_error  a line is malformed
env_variables read_env_file(const import_file& file,
                            const env_variables* outer);

/// Adds `stronger` to `variables`, and replaces those that both have.
void override_variables(env_variables& variables, env_variables stronger);

} // namespace troupe::cli
