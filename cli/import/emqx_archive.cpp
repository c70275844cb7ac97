#include "cli/import/emqx_archive.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <stdexcept>
#include <zlib.h>

namespace troupe::cli {

namespace {

constexpr std::size_t archived_settings_max = 16 << 20;
constexpr std::string_view table_folder = "mnesia/";

/// Tables compress to less than 1:100, and a decompression bomb to 1:1000.
std::uint64_t unpacked_bytes_max(const std::string& path) {
  return std::clamp<std::uint64_t>(std::filesystem::file_size(path) * 300,
                                   64ULL << 20U, 16ULL << 30U);
}

std::string below_top_folder(const std::filesystem::path& path) {
  if (path.parent_path().parent_path().filename() == "ns")
    return "ns/" + path.parent_path().filename().string();
  const auto is_table = path.parent_path().filename() == "mnesia";
  return std::string{is_table ? table_folder : ""} + path.filename().string();
}

} // namespace

bool emqx_archive::is_archive(const std::string& path) {
  if (std::error_code ignored; !std::filesystem::is_regular_file(path, ignored))
    return false;
  std::string head(512, '\0');
  std::ifstream{path, std::ios::binary}.read(head.data(), 512);
  return head.starts_with("\x1f\x8b")
         || (head[99] == '\0' && head.substr(257, 5) == "ustar");
}

void emqx_archive::scan(
  const std::function<bool(const std::string&, const byte_source&)>& visit)
  const {
  // zlib also reads a tar file that a browser has decompressed.
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> file{
    ::gzopen(path_.c_str(), "rbe"), &::gzclose};
  if (!file)
    throw std::runtime_error(path_ + ": cannot be read");
  tar_reader tar{[&file](std::string& into, std::size_t size) {
                   into.resize(size);
                   into.resize(::gzfread(into.data(), 1, size, file.get()));
                   int status = Z_OK;
                   ::gzerror(file.get(), &status);
                   if (status != Z_OK)
                     throw std::runtime_error(
                       "the archive is damaged or cut off; copy it again");
                 },
                 unpacked_bytes_max(path_)};
  const byte_source content = [&tar](std::string& into, std::size_t size) {
    tar.read(into, size);
  };
  std::string name;
  try {
    while (const auto path = tar.next()) {
      name = below_top_folder(*path);
      // macOS adds files for the attributes of others.
      if (('/' + name).find("/._") == name.npos && !visit(name, content))
        return;
      name.clear();
    }
  } catch (const std::runtime_error& why) {
    throw std::runtime_error(path_ + (name.empty() ? "" : ":") + name + ": "
                             + why.what());
  }
}

emqx_archive::emqx_archive(std::string path) : path_(std::move(path)) {
  std::set<std::string> names;
  scan([&](const std::string& name, const byte_source& content) {
    if (name.starts_with("ns/"))
      namespaces_.insert(name.substr(3));
    else if (!names.insert(name).second)
      throw std::runtime_error("the archive has this file twice");
    if (name.starts_with(table_folder))
      tables_[name.substr(table_folder.size())] = has_mnesia_rows(content);
    else if (name == "cluster.hocon")
      content(settings_, archived_settings_max + 1);
    else if (name == "META.hocon")
      content(meta_, 4'096);
    if (settings_.size() > archived_settings_max)
      throw std::runtime_error("the file is larger than 16 MB");
    return true;
  });
  if (!names.contains("META.hocon") || !names.contains("cluster.hocon"))
    throw std::runtime_error(
      path_
      + ": the archive lacks META.hocon or cluster.hocon; name the file of "
        "emqx ctl data export, and unpack other archives");
}

void emqx_archive::read(const std::string& table, std::string_view fields,
                        const mnesia_visitor& visit) const {
  if (!tables_.contains(table))
    return;
  std::size_t rows = 0;
  const auto open = [&](const std::function<void(const byte_source&)>& use) {
    scan([&](const std::string& name, const byte_source& content) {
      if (name != std::string{table_folder} + table)
        return true;
      try {
        use(content);
      } catch (const std::runtime_error& why) {
        throw std::runtime_error("row " + std::to_string(rows + 1) + ": "
                                 + why.what() + "; export the data again");
      }
      return false;
    });
  };
  read_mnesia_backup(open, table, fields, [&](auto row) {
    visit(row);
    ++rows;
  });
}

} // namespace troupe::cli
