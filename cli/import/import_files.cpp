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
    // A carriage return that ends a comment must not hide the next line.
    std::replace(text.begin(), text.end(), '\r', '\n');
    return {name, std::move(text)};
  } catch (const fs::filesystem_error& why) {
    throw std::runtime_error(
      name + ": cannot be read: "
      + (fs::is_directory(name)
           ? "it is a directory; name the files in it instead"
           : why.code().message()));
  }
}

import_files::import_files(const std::vector<std::string>& names) {
  for (const auto& name : names) {
    auto file = read(name);
    auto& list = file.is_blank() ? empty_ : named_;
    list.push_back(std::move(file));
  }
  if (named_.empty())
    refuse_unused_empty_files();
}

void import_files::refuse_unused_empty_files() const {
  for (const auto& file : empty_)
    if (!found_.contains(file.name))
      throw std::runtime_error(
        file.name + ": the file is empty; copy it again, or leave it out");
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
  auto file = look_for(path, by);
  if (!file)
    return file;
  const auto wanted = fs::path{"/" + path}.lexically_normal().string();
  const auto& first = found_.emplace(file->name, wanted).first->second;
  if (!first.ends_with(wanted) && !wanted.ends_with(first))
    throw std::runtime_error(by + ": both " + first + " and " + path
                             + " would be read from " + file->name
                             + "; copy the two files with their directories");
  return file;
}

std::optional<import_file> import_files::look_for(const std::string& path,
                                                  const std::string& by) const {
  for (const auto* const list : {&named_, &empty_})
    for (const auto& x : *list)
      if (last_part(x.name) == last_part(path) && x.name != by)
        return x;
  const auto place = place_of(path, by);
  std::error_code ignored;
  if (!fs::is_regular_file(place, ignored))
    return std::nullopt;
  return read(place);
}

} // namespace troupe::cli
