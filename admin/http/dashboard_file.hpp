#pragma once
// The dashboard's files, which are in the program.

#include <string_view>

namespace troupe::admin {

struct dashboard_file {
  std::string_view type; ///< of its content, as HTTP names it
  std::string_view gzip; ///< the content, compressed
  std::string_view etag; ///< with its quotes
};

/// @param path  as in a URL, with the first slash; `/` is the page to begin
///              with.
/// @returns null: there is none of that name. A build without dashboard has `/`
///          alone.
const dashboard_file* find_dashboard_file(std::string_view path);

} // namespace troupe::admin
