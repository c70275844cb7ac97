#pragma once
// Mosquitto's configuration, and the files that it names.

#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

namespace troupe::cli {

/// What each of the files is it says itself: configuration, passwords or rules.
/// @throws std::runtime_error  a file that one of them names cannot be read
void import_mosquitto(import_draft& into, const import_files& from);

} // namespace troupe::cli
