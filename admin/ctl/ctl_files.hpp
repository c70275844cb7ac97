#pragma once
// Text files that `troupe ctl` reads and the broker works on.

#include "admin/ctl/ctl_commands.hpp"
#include "base/text_file.hpp"

#include <cstddef>

namespace troupe::admin {

inline constexpr ctl_argument encoding_option{
  "--encoding", "encoding",
  "The file's encoding, such as gb18030, unless it is UTF-8 or has a byte "
  "order mark"};

/// Appends the bytes of a file or a pipe, whatever their encoding is.
std::optional<ctl_failure>
read_bytes_into(std::string& text, const std::string& name, std::size_t limit);

/// Reads the file that the argument `file` names, a pipe as well, and puts its
/// text beside it as `text`. In `troupe ctl`: the broker may not see the file.
/// @param limit  bytes
std::optional<ctl_failure>
read_file_into(boost::json::object& with, std::size_t limit,
               base::named_with way = base::named_with::option);

} // namespace troupe::admin
