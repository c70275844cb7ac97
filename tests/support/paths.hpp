#pragma once
// Where the repository and the built programs are. Only paths.cpp has the
// folders compiled in, so that clones share the compiler cache for all others.

#include <string>

namespace troupe::test {

/// @param path  relative to the root of the repository.
std::string source_path(const std::string& path);
std::string program_path(const std::string& name);

} // namespace troupe::test
