#include "admin/http/dashboard_file.hpp"

#include "admin/http/embedded_files.hpp"

#include <algorithm>

namespace troupe::admin {

const dashboard_file* find_dashboard_file(std::string_view path) {
  const auto all = embedded_files();
  const auto found =
    std::find_if(all.begin(), all.end(),
                 [&](const embedded_file& x) { return x.path == path; });
  return found == all.end() ? nullptr : &found->file;
}

} // namespace troupe::admin
