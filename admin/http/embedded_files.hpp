#pragma once
// What the build has made of admin/dashboard/, as data.

#include "admin/http/dashboard_file.hpp"

#include <span>
#include <string_view>

namespace troupe::admin {

struct embedded_file {
  std::string_view path; ///< as in a URL: `/main.js`
  dashboard_file file;
};

/// Never without `/`. Made by `scripts/dashboard.py`.
std::span<const embedded_file> embedded_files();

} // namespace troupe::admin
