// Work on the text of a .proto file that does not need libprotobuf.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace troupe::rules::sql::protobuf {

/// Removes comments and indentation. Each statement keeps its line number.
std::string without_comments(std::string_view text);

/// The paths in the file's `import` statements.
std::vector<std::string> imported_paths(std::string_view text);

} // namespace troupe::rules::sql::protobuf
