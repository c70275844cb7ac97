#pragma once
// Small files that are read whole, and replaced whole or not at all.

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

namespace troupe::base {

/// @throws std::filesystem::filesystem_error  it cannot be read, is no regular
///         file, or is larger than `limit` (EFBIG).
std::string read_whole_file(const std::filesystem::path& path,
                            std::uint64_t limit);

/// Replaces a file by another one in the same directory, which is on the disk
/// before its name is: a reader sees the old text or the new one, also after a
/// power failure. Keeps the owner and the rights of the old file. A new one is
/// its owner's alone (0600), and one that root makes in a directory that only a
/// group may enter is readable for this group (0640): so a service reads what
/// root writes into the directory of its configuration.
/// @throws std::filesystem::filesystem_error  nothing was changed then.
void replace_file(const std::filesystem::path& path, std::string_view text);

/// Makes a directory and those above it. One that root makes in a directory
/// that only a group may enter is for this group, too (0750).
/// @throws std::filesystem::filesystem_error  it cannot be made.
void make_directories(const std::filesystem::path& path);

/// Adds lines to the end of a file that is there; they are on the disk when
/// this returns.
/// @throws std::filesystem::filesystem_error  the file may end with a part of
///         `text` then.
void append_to_file(const std::filesystem::path& path, std::string_view text);

/// Keeps out other processes that edit files of the same directory, for as long
/// as it lives. Waits for them.
class edit_lock {
public:
  /// @throws std::filesystem::filesystem_error  there is no such directory.
  explicit edit_lock(const std::filesystem::path& file);
  edit_lock(const edit_lock&) = delete;
  edit_lock& operator=(const edit_lock&) = delete;
  ~edit_lock();

private:
  int fd_ = -1;
};

} // namespace troupe::base
