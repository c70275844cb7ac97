#pragma once
// The list of a hand-over: a client ID in each line, or a CSV file with the
// columns `clientid` and `branch`.

#include "base/result.hpp"

#include <map>
#include <string>
#include <vector>

namespace troupe::admin::move {

/// The client IDs of each branch, in the order of the file and each only once.
using client_list = std::map<std::string, std::vector<std::string>>;

/// @param text  UTF-8
/// @param default_branch  for a file without the column `branch`.
/// @returns `invalid` with a text that begins with the line.
base::result<client_list> read_client_list(std::string_view text,
                                           const std::string& default_branch);

} // namespace troupe::admin::move
