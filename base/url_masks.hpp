#pragma once
// Hides the parts of URLs that can be keys.

#include <string>
#include <string_view>

namespace troupe::base {

/// Leaves the scheme, host and port of each HTTP URL in `text`, and puts
/// asterisks in the place of its user, path and query. A text that begins with
/// a URL counts as one, because the URL of a setting may have spaces.
std::string without_url_paths(std::string_view text);

} // namespace troupe::base
