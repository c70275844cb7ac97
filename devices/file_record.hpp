#pragma once
// What the cluster metadata stores about one file name.

#include "devices/file_link.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

/// The prefix of the keys in the cluster metadata. A `scoped_name` follows.
inline constexpr std::string_view file_records = "devices/file/";

struct firmware_file {
  file_link link{};
  std::string tenant{}; ///< empty: the head office
  /// Of an upload it is the announced size, or 0 if there is none.
  std::uint64_t size = 0;
  std::string sha256{}; ///< in hexadecimal
  std::string sm3{};    ///< empty if OpenSSL is configured without SM3
  /// When the file was completed, or when its upload last reported progress.
  std::int64_t written_at_ms = 0;

  friend bool operator==(const firmware_file&, const firmware_file&) = default;
};

/// The parts 0 to `count` - 1 of a deleted file or a failed upload.
struct unused_file_parts {
  std::string id{};
  std::uint32_t count = 0;

  friend bool operator==(const unused_file_parts&,
                         const unused_file_parts&) = default;
};

/// Every part in the shards belongs to one of these members. They share a
/// record so that one compare-and-swap moves parts from one to another, and the
/// parts of a complete file can never be erased by a race.
struct file_record {
  std::optional<firmware_file> file{};   ///< All its parts are committed.
  std::optional<firmware_file> upload{}; ///< is being written
  std::vector<unused_file_parts> unused{};

  bool empty() const noexcept { return !file && !upload && unused.empty(); }
  /// Both move parts to `unused`, if there are any.
  void discard_file();
  void discard_upload();

  friend bool operator==(const file_record&, const file_record&) = default;
};

std::uint32_t file_part_count(std::uint64_t size) noexcept;

std::string print_file_record(const file_record& record);
/// Leaves out what is malformed, so that the name can be used again.
file_record parse_file_record(std::string_view name, std::string_view text);

} // namespace troupe::devices
