#include "storage/error.hpp"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

namespace troupe::storage {

bool is_out_of_space(std::string_view message) {
  const auto names = [&](int error) {
    return message.find(std::generic_category().message(error))
           != std::string_view::npos;
  };
  return names(ENOSPC) || names(EDQUOT);
}

void abort_with(std::string_view what) {
  std::fprintf(stderr, "%.*s\n", static_cast<int>(what.size()), what.data());
  std::abort();
}

} // namespace troupe::storage
