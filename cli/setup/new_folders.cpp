#include "cli/setup/new_folders.hpp"

#include "cli/ca_files.hpp"

#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace troupe::cli {

namespace {

namespace fs = std::filesystem;

void make_private_folder(const fs::path& folder) {
  if (::mkdir(folder.c_str(), 0700) != 0)
    throw fs::filesystem_error("mkdir", folder,
                               {errno, std::generic_category()});
}

void sync_folder(const fs::path& folder) {
  const int fd = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int failure = fd >= 0 && ::fsync(fd) == 0 ? 0 : errno;
  if (fd >= 0)
    ::close(fd);
  if (failure != 0)
    throw fs::filesystem_error("fsync", folder,
                               {failure, std::generic_category()});
}

} // namespace

new_folders::new_folders(const fs::path& parent)
  : parent_(parent),
    hidden_(parent / ".troupe-setup") {
  fs::remove_all(hidden_);
  make_private_folder(hidden_);
}

new_folders::~new_folders() {
  std::error_code ignored;
  for (const auto& folder : published_)
    fs::remove_all(folder, ignored);
  fs::remove_all(hidden_, ignored);
}

void new_folders::write(const std::string& name, const files& contents) {
  make_private_folder(hidden_ / name);
  for (const auto& [file, text] : contents)
    write_key_or_certificate(hidden_ / name / file, text);
  written_.push_back(name);
}

void new_folders::publish() {
  for (const auto& name : written_) {
    fs::rename(hidden_ / name, parent_ / name);
    published_.push_back(parent_ / name);
  }
  sync_folder(parent_);
}

} // namespace troupe::cli
