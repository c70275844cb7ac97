#include "cli/import/import_files.hpp"

#include "auth/user_table.hpp"
#include "base/text_file.hpp"

#include <algorithm>
#include <filesystem>
#include <stdexcept>

namespace troupe::cli {

namespace fs = std::filesystem;

namespace {

std::string last_part(const std::string& path) {
  const auto slash = path.find_last_of("/\\");
  return slash == path.npos ? path : path.substr(slash + 1);
}

} // namespace

import_file import_files::read(const std::string& name) {
  try {
    auto text = base::read_text_file(name, auth::user_limits{}.file_bytes);
    if (text.find_first_not_of(" \t\r\n") == text.npos)
      throw std::runtime_error(name
                               + ": is empty, as after a copy that failed");
    if (text.find('\n') == text.npos) // lines may end as on old Macs
      std::replace(text.begin(), text.end(), '\r', '\n');
    return {name, std::move(text)};
  } catch (const fs::filesystem_error& why) {
    throw std::runtime_error(name + ": cannot be read: "
                             + (fs::is_directory(name)
                                  ? "it is a directory: name the files in it"
                                  : why.code().message()));
  }
}

import_files::import_files(const std::vector<std::string>& names) {
  for (const auto& name : names)
    named_.push_back(read(name));
}

std::string import_files::place_of(const std::string& path,
                                   const std::string& by) const {
  std::vector<fs::path> folders{fs::absolute(by).parent_path()};
  for (const auto& x : named_)
    folders.push_back(fs::absolute(x.name).parent_path());
  std::error_code ignored;
  // `certs/server.pem` beside it rather than `server.pem`.
  for (std::size_t slash = 0;;) {
    const auto part = path.substr(slash);
    if (!part.empty() && part.front() != '/')
      for (const auto& folder : folders)
        if (fs::exists(folder / part, ignored))
          return (folder / part).lexically_normal().string();
    const auto next = path.find('/', slash);
    if (next == path.npos)
      break;
    slash = next + 1;
  }
  return fs::exists(path, ignored)
           ? fs::absolute(path).lexically_normal().string()
           : path;
}

std::optional<import_file> import_files::find(const std::string& path,
                                              const std::string& by) const {
  for (const auto& x : named_)
    if (last_part(x.name) == last_part(path) && x.name != by)
      return x;
  const auto place = place_of(path, by);
  std::error_code ignored;
  if (!fs::is_regular_file(place, ignored))
    return std::nullopt;
  return read(place);
}

} // namespace troupe::cli
