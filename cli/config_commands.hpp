#pragma once
// `troupe config check`, `diff` and `reset`.

#include "config/load.hpp"

#include <string>

namespace troupe::cli {

/// Prints every problem of the configuration, and of the files that it names.
/// @param file  of `read`; may be empty
/// @returns the exit code
int check_config(const config::load_result& read, const std::string& file);

/// Prints the differences between the files `a` and `b`, each with the
/// environment that `from` has.
int diff_config(const config::sources& from, const std::string& a,
                const std::string& b, bool as_json);

/// Has the next start of a stopped broker undo cluster-wide changes.
/// @param key  see `changed_settings::forget`
int reset_config(const std::string& data_dir, const std::string& key);

/// Prints problems to standard error. @returns the exit code
int print_problems(const std::vector<config::problem>& problems);

} // namespace troupe::cli
