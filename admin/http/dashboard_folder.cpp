#include "admin/http/dashboard_folder.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <iterator>
#include <utility>

namespace troupe::admin {

namespace {

constexpr std::array<std::pair<std::string_view, std::string_view>, 5> types{{
  {".html", "text/html; charset=utf-8"},
  {".js", "text/javascript; charset=utf-8"},
  {".css", "text/css; charset=utf-8"},
  {".svg", "image/svg+xml"},
  {".map", "application/json"},
}};

} // namespace

std::optional<dashboard_folder::content>
dashboard_folder::read(std::string_view path) const {
  if (!path.starts_with('/'))
    return std::nullopt;
  const auto name = path == "/" ? "index.html" : path.substr(1);
  // One step down and no further; U+0000 would end the name for the system.
  if (name.find('/') != std::string_view::npos
      || name.find('\0') != std::string_view::npos)
    return std::nullopt;
  const auto type =
    std::find_if(types.begin(), types.end(),
                 [&](const auto& x) { return name.ends_with(x.first); });
  if (type == types.end())
    return std::nullopt;
  const auto file = root_ / name;
  std::error_code error;
  if (!std::filesystem::is_regular_file(file, error))
    return std::nullopt;
  std::ifstream in{file, std::ios::binary};
  content made{type->second, {std::istreambuf_iterator<char>{in}, {}}};
  if (!in && !in.eof())
    return std::nullopt;
  return made;
}

} // namespace troupe::admin
