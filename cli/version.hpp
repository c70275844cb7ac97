#pragma once
// The text of `troupe --version`. The build generates its definition.

namespace troupe::cli {

/// The version, the commit and the parts of this build, on a line each.
const char* version_text();

} // namespace troupe::cli
