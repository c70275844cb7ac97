#include "storage/data_format.hpp"

#include "base/whole_file.hpp"
#include "storage/error.hpp"

#include <boost/crc.hpp>

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <limits>
#include <mutex>
#include <sstream>
#include <string>
#include <unistd.h>

namespace troupe::storage {

namespace {

/// Is added to the version of a directory that is not plain, so that programs
/// without encryption refuse it as too new.
constexpr std::uint32_t encrypted_offset = 1'000;

std::filesystem::path file_in(const std::filesystem::path& directory) {
  return directory / "format";
}

/// The name as well outlives a power failure: what comes next relies on it.
void sync(const std::filesystem::path& directory) {
  const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool synced = fd >= 0 && ::fsync(fd) == 0;
  const int why = errno;
  if (fd >= 0)
    ::close(fd);
  if (!synced)
    throw storage_error(directory.string()
                        + " cannot be synced: " + std::strerror(why)
                        + "; choose another directory with --data-dir");
}

/// Writes and syncs a file under another name first.
void replace_format_file(const std::filesystem::path& path,
                         const std::string& bytes) {
  const auto fresh = path.string() + ".new";
  const int fd =
    ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  const bool written = fd >= 0
                       && ::write(fd, bytes.data(), bytes.size())
                            == static_cast<ssize_t>(bytes.size())
                       && ::fsync(fd) == 0;
  const int why = errno;
  if (fd >= 0)
    ::close(fd);
  if (!written || std::rename(fresh.c_str(), path.c_str()) != 0)
    throw storage_error(path.string() + " cannot be written: "
                        + std::strerror(written ? errno : why)
                        + "; choose another directory with --data-dir");
}

/// Empty if the file cannot be read.
std::string format_text_in(const std::filesystem::path& path) try {
  return base::read_whole_file(path, 1 << 20);
} catch (const std::filesystem::filesystem_error&) {
  return {};
}

constexpr std::string_view checksum_word = "checksum ";

std::string checksum_line(std::string_view other_lines) {
  boost::crc_32_type sum;
  sum.process_bytes(other_lines.data(), other_lines.size());
  return std::string{checksum_word} + std::to_string(sum.checksum()) + '\n';
}

/// Nothing if the text has no checksum.
std::optional<bool> has_right_checksum(std::string text) {
  const auto begin = text.find('\n' + std::string{checksum_word}) + 1;
  if (begin == 0)
    return std::nullopt;
  const auto line = text.substr(begin, text.find('\n', begin) + 1 - begin);
  return line == checksum_line(text.erase(begin, line.size()));
}

/// The lines behind those of every data directory; unknown ones are of later
/// versions.
void read_further_lines(std::istream& in, const std::filesystem::path& path,
                        data_format& format) {
  member_identity x;
  int found = 0;
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string word;
    words >> word;
    if (word == "cluster")
      found += words >> x.cluster >> x.cluster_name ? 1 : 0;
    else if (word == "node")
      found += words >> x.node ? 1 : 0;
    else if (word == "starts")
      found += words >> x.starts ? 1 : 0;
    else if (word == "voters")
      words >> x.voters;
    else if (word == "edge")
      x.is_edge = true;
    else if (word == "converting")
      format.encryption = encryption_state::converting;
    else if (word == "split")
      format.was_split = true;
    else if (word == "topic-key")
      words >> format.topic_keys.emplace_back();
  }
  if (found == 0)
    return;
  if (found != 3)
    throw storage_error(path.string()
                        + " does not fully identify the node and cluster that "
                          "own this data: restore the file");
  format.member = x;
}

} // namespace

bool data_format::exists(const std::filesystem::path& directory) {
  std::error_code error;
  return std::filesystem::exists(file_in(directory), error)
         || needs_copy(directory);
}

bool data_format::needs_copy(const std::filesystem::path& directory) {
  const auto text = format_text_in(file_in(directory));
  // An older program writes no checksum, and leaves the copy outdated.
  const bool is_whole = has_right_checksum(text).value_or(
    text.starts_with("troupe-data ") && text.find("\nvoters ") != text.npos);
  std::error_code error;
  return !is_whole && std::filesystem::exists(directory / "log.db", error)
         && has_right_checksum(format_text_in(directory / format_copy_name))
              == true;
}

data_format data_format::read(const std::filesystem::path& directory) {
  const auto path =
    needs_copy(directory) ? directory / format_copy_name : file_in(directory);
  std::error_code error;
  if (!std::filesystem::is_directory(directory, error))
    throw unavailable_error(
      directory.string()
      + " cannot be read: " + (error ? error.message() : "Not a directory")
      + "; choose a data directory, and run as the user who owns it");
  std::ifstream in(path);
  const auto why = errno;
  if (!in && why != ENOENT)
    throw unavailable_error(path.string()
                            + " cannot be read: " + std::strerror(why)
                            + "; run as the user who owns the data");
  if (!in)
    throw storage_error(
      directory.string()
      + " is not a data directory, or is incomplete: the file named format is "
        "missing; choose another directory, or restore this one from a backup");
  std::string troupe, word;
  std::int64_t version = 0; // with a sign: a stream takes -1 for 2^32 - 1
  std::int64_t shards = 0;
  if (in >> troupe && troupe == backup_mark)
    throw storage_error(directory.string()
                        + " is the backup of a cluster, not a data directory; "
                          "troupe restore makes a data directory of it");
  if (const auto text = format_text_in(path);
      !(in >> version) || troupe != "troupe-data" || version < 1
      || !text.ends_with('\n') || has_right_checksum(text) == false)
    throw storage_error(path.string()
                        + " is damaged: restore the directory from a backup");
  const std::uint32_t newest = base::newest_cluster_version;
  const bool is_encrypted =
    version > encrypted_offset && version <= encrypted_offset + newest;
  if (is_encrypted)
    version -= encrypted_offset;
  if (version > newest)
    throw storage_error(
      directory.string() + " has data of format " + std::to_string(version)
      + ", but this version reads formats up to " + std::to_string(newest)
      + ": use the version that wrote it, or a newer one. To go back after a "
        "finalized upgrade, restore a backup from before it");
  if (const auto found = data_format{static_cast<std::uint32_t>(version)};
      found.cluster_version() < base::first_cluster_version)
    throw storage_error(
      path.string() + " names the format " + std::to_string(version)
      + ", which no release has written: restore the directory from a backup");
  if (!(in >> word >> shards) || word != "shards" || shards < 1
      || shards > std::numeric_limits<std::uint16_t>::max())
    throw storage_error(path.string()
                        + " does not say how many shards the "
                          "data has: restore it from a backup");
  data_format format{static_cast<std::uint32_t>(version),
                     static_cast<std::uint32_t>(shards)};
  if (is_encrypted)
    format.encryption = encryption_state::encrypted;
  read_further_lines(in, path, format);
  return format;
}

void data_format::write(const std::filesystem::path& directory) const {
  std::ostringstream text;
  text << "troupe-data "
       << version
            + (encryption == encryption_state::plain ? 0 : encrypted_offset)
       << "\nshards " << shards << '\n';
  const auto first_lines_size = text.view().size();
  for (const auto& pattern : topic_keys)
    text << "topic-key " << pattern << '\n';
  if (was_split)
    text << "split\n";
  if (encryption == encryption_state::converting)
    text << "converting\n";
  if (member)
    text << "cluster " << member->cluster << ' ' << member->cluster_name
         << "\nnode " << member->node << "\nstarts " << member->starts
         << "\nvoters " << member->voters << '\n';
  if (member && member->is_edge)
    text << "edge\n";
  auto bytes = text.str();
  if (member) { // The copy is never the older one.
    bytes.insert(first_lines_size, checksum_line(bytes));
    replace_format_file(directory / format_copy_name, bytes);
  } else {
    std::error_code ignored;
    std::filesystem::remove(directory / format_copy_name, ignored);
  }
  replace_format_file(file_in(directory), bytes);
  sync(directory);
}

void require_format(const std::filesystem::path& directory,
                    std::uint32_t shards) {
  if (!data_format::exists(directory)) {
    for (const auto* name : {"log.db", "state.db"}) // written after it
      if (std::error_code error;
          std::filesystem::exists(directory / name, error))
        throw storage_error(
          directory.string() + " has a " + name
          + ", but no file named format: it is damaged, or a restore did not "
            "finish; restore it from a backup into an empty directory");
    data_format{data_format::initial, shards}.write(directory);
    return;
  }
  const auto found = data_format::read(directory);
  const auto has = [&](const char* name) {
    std::error_code error;
    return std::filesystem::exists(directory / name, error);
  };
  // That one is opened after this one: what it had is gone.
  if (has("state.db") && !has("log.db"))
    throw damage_error(directory.string()
                       + " has a state.db, but no log.db: it is damaged; "
                         "restore it from a backup");
  if (found.shards != shards)
    throw storage_error(
      directory.string() + " has data in " + std::to_string(found.shards)
      + " shards, shards.count is " + std::to_string(shards)
      + ": remove that setting, or set shards.count = "
      + std::to_string(found.shards)
      + (found.shards == 1 ? ". To get more, run troupe ctl cluster split"
                           : ". The number cannot be changed later"));
}

void require_topic_keys(const std::filesystem::path& directory,
                        std::uint32_t shards,
                        const std::vector<std::string>& patterns) {
  if (!data_format::exists(directory)) {
    if (patterns.empty())
      return;
    require_format(directory, shards);
  }
  auto format = data_format::read(directory);
  if (format.topic_keys == patterns)
    return;
  if (format.member || std::filesystem::exists(directory / "log.db")
      || std::filesystem::exists(directory / "state.db"))
    throw storage_error(
      directory.string() + " has data with other topic keys than "
      + print_topic_keys(patterns)
      + ": set shards.topic_keys = " + print_topic_keys(format.topic_keys)
      + ". To change the keys, restore a backup with troupe restore "
        "--adopt-topic-keys");
  format.topic_keys = patterns;
  format.write(directory);
}

std::string print_topic_keys(const std::vector<std::string>& patterns) {
  std::string list;
  for (const auto& pattern : patterns)
    list.append(list.empty() ? "\"" : ", \"").append(pattern).push_back('"');
  return '[' + list + ']';
}

void raise_format(const std::filesystem::path& directory,
                  base::cluster_version version) {
  if (data_format::read(directory).cluster_version() < version)
    data_format::update(directory, [version](data_format& format) {
      format.version = std::max<std::uint32_t>(format.version, version);
    });
}

void data_format::update(const std::filesystem::path& directory,
                         const std::function<void(data_format&)>& change) {
  static std::mutex writing;
  const std::lock_guard lock(writing);
  auto format = read(directory);
  change(format);
  format.write(directory);
}

} // namespace troupe::storage
