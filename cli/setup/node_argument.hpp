#pragma once
// A node as the command line names it: NAME=HOST:PORT.

#include "base/result.hpp"

#include <cstdint>
#include <string>

namespace troupe::cli {

struct node_argument {
  std::string name;
  /// A host name in lower case, or an IP address in its shortest form. An IPv6
  /// address has brackets. Empty if the argument is only a name.
  std::string host;
  std::uint16_t port = 0; ///< 0 if the argument has none
};

/// Reads `NAME`, `NAME=HOST` or `NAME=HOST:PORT`. Resolves no host name.
base::result<node_argument> read_node_argument(const std::string& text);

/// Whether only the machine itself reaches this `node_argument::host`.
bool is_loopback_host(const std::string& host);

} // namespace troupe::cli
