#include "cli/import/import_files.hpp"

#include "auth/user_table.hpp"
#include "base/ascii.hpp"
#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "cli/import/emqx4_export.hpp"
#include "cli/import/emqx_archive.hpp"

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

std::string container_path(std::string path) {
  if (const auto brace = path.rfind('}'); brace != path.npos) // ${EMQX_ETC_DIR}
    path.replace(0, brace + 1, path.find("data_dir") < brace ? "data" : "etc");
  else if (path.find('/') == path.npos)
    path.insert(0, "etc/");
  return (fs::path{"/opt/emqx"} / path).lexically_normal().string();
}

/// EMQX writes its own files in UTF-8, beside those that people have edited, so
/// `encoding` is only for those that are not UTF-8.
std::string imported_text(const std::string& name, std::string bytes,
                          const std::string& encoding) try {
  const bool is_utf8 = base::line_not_utf8(bytes) == 0;
  // An export of EMQX 4 may have binary salts, which no encoding must change.
  if (!is_utf8)
    if (auto exported = base::decode_secret(bytes); is_emqx4_export(exported))
      return exported;
  return base::text_of_lines(
    std::move(bytes), {is_utf8 ? "" : encoding, base::named_with::option});
} catch (const base::wrong_encoding& why) {
  throw base::wrong_encoding(name + ": " + why.what());
}

} // namespace

std::string_view take_trimmed_line(std::string_view& rest) {
  const auto line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  return base::trimmed(line);
}

std::string import_file::own_name() const {
  return last_part(mounted_as.empty() ? name : mounted_as);
}

bool import_files::has_named(const std::string& own_name) const {
  return std::any_of(named_.begin(), named_.end(), [&](const import_file& x) {
    return x.own_name() == own_name;
  });
}

void import_files::mount(const std::string& target, const std::string& source) {
  mounts_[target] = source;
}

void import_files::assume(const std::string& path, import_file file) {
  file.mounted_as = container_path(path);
  if (!on_host(path))
    assumed_[container_path(path)] = std::move(file);
}

void import_files::name_mounted(const std::string& path) {
  auto file = on_host(path) ? mounted_file(path) : assumed_file(path);
  if (!file || has_named(last_part(path)))
    return;
  std::erase_if(named_, [&file](const import_file& x) {
    std::error_code ignored;
    return fs::equivalent(x.name, file->name, ignored);
  });
  named_.push_back(std::move(*file));
}

std::optional<std::string>
import_files::on_host(const std::string& path) const {
  const auto inside = container_path(path);
  // The innermost mount is the last one that fits.
  for (auto at = mounts_.rbegin(); at != mounts_.rend(); ++at)
    if ((inside + '/').starts_with(at->first + '/'))
      return at->second.empty() ? std::string{}
                                : at->second + inside.substr(at->first.size());
  return std::nullopt;
}

std::optional<import_file>
import_files::mounted_file(const std::string& path) const {
  const auto host = on_host(path).value_or("");
  if (std::error_code ignored; !fs::is_regular_file(host, ignored))
    return std::nullopt;
  auto file = read(host);
  file.mounted_as = container_path(path);
  return file;
}

std::optional<import_file>
import_files::assumed_file(const std::string& path) const {
  const auto found = assumed_.find(container_path(path));
  if (found == assumed_.end())
    return std::nullopt;
  return found->second;
}

import_file import_files::read(const std::string& name) const {
  try {
    if (auto outline = abridged_emqx4_export(name))
      return {.name = name, .text = std::move(*outline), .is_abridged = true};
    auto text = imported_text(
      name, base::read_whole_file(name, auth::user_limits{}.file_bytes),
      encoding_);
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

import_file import_files::open_archive(const std::string& name) {
  if (archive_)
    throw std::runtime_error(name + ": " + archive_->path()
                             + " is an export too; name only the newer one");
  archive_ = std::make_shared<const emqx_archive>(name);
  // It is empty if nothing was changed in the dashboard.
  return {
    name + ":cluster.hocon",
    imported_text(name + ":cluster.hocon", archive_->settings(), encoding_)
      + "\n# end\n",
    "cluster.hocon"};
}

import_files::import_files(const std::vector<std::string>& names,
                           std::string encoding)
  : encoding_(std::move(encoding)) {
  for (const auto& name : names) {
    auto file =
      emqx_archive::is_archive(name) ? open_archive(name) : read(name);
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
  return places_.emplace(locate(path, by), path).first->first;
}

std::string import_files::locate(const std::string& path,
                                 const std::string& by) const {
  std::vector<fs::path> folders{fs::absolute(by).parent_path()};
  for (const auto& x : named_)
    folders.push_back(fs::absolute(x.name).parent_path());
  std::error_code ignored;
  if (auto host = on_host(path).value_or(""); fs::exists(host, ignored))
    return host;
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
      if (x.own_name() == last_part(path) && x.name != by)
        return x;
  if (auto file = mounted_file(path))
    return file;
  const auto place = locate(path, by);
  std::error_code ignored;
  if (!fs::is_regular_file(place, ignored))
    return assumed_file(path);
  return read(place);
}

} // namespace troupe::cli
