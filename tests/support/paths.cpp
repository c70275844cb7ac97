#include "tests/support/paths.hpp"

namespace troupe::test {

std::string source_path(const std::string& path) {
  return TROUPE_SOURCE_DIR "/" + path;
}

std::string program_path(const std::string& name) {
  return TROUPE_BINARY_DIR "/" + name;
}

} // namespace troupe::test
