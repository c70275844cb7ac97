#pragma once
// Reads a tar archive as a stream. Nothing is unpacked to the disk.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace troupe::cli {

/// Replaces the string with the next bytes. It has fewer only at the end.
using byte_source = std::function<void(std::string&, std::size_t)>;

class tar_reader {
public:
  /// @param bytes_max  of all entries together
  tar_reader(byte_source source, std::uint64_t bytes_max)
    : source_(std::move(source)),
      room_(bytes_max) {}

  /// Skips the rest of the current file.
  /// @returns the path of the next one, or nullopt after the whole source.
  /// @throws std::runtime_error  the archive is damaged or too large, or has a
  ///         link or a path that leaves its folder
  std::optional<std::string> next();

  /// The `byte_source` of the current file.
  /// @throws std::runtime_error  the archive is cut off
  void read(std::string& into, std::size_t size);

private:
  void take(std::string& into, std::size_t size);
  void use_room(std::uint64_t bytes);

  byte_source source_;
  std::uint64_t room_;
  std::uint64_t left_ = 0; ///< of the current entry
  std::uint64_t padding_ = 0;
  std::size_t entries_ = 0;
};

} // namespace troupe::cli
