#include "cli/import/tar_reader.hpp"

#include <algorithm>
#include <cassert>
#include <charconv>
#include <stdexcept>
#include <string_view>

namespace troupe::cli {

namespace {

constexpr std::size_t tar_block = 512;
constexpr std::size_t tar_skip_step = 65'536;
constexpr std::size_t tar_entries_max = 1'000;

std::string_view tar_text(std::string_view field) {
  return field.substr(0, field.find('\0'));
}

std::optional<std::uint64_t> tar_number(std::string_view field) {
  field.remove_prefix(std::min(field.find_first_not_of(' '), field.size()));
  std::uint64_t number = 0;
  const auto parsed =
    std::from_chars(field.data(), field.data() + field.size(), number, 8);
  return parsed.ec == std::errc{} ? std::optional{number} : std::nullopt;
}

/// The sum counts its own field as spaces.
bool has_tar_checksum(std::string_view header) {
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < header.size(); ++i)
    sum += static_cast<unsigned char>(i >= 148 && i < 156 ? ' ' : header[i]);
  return tar_number(header.substr(148, 8)) == sum;
}

std::string tar_path(std::string_view header) {
  std::string path{tar_text(header.substr(0, 100))};
  if (const auto prefix = tar_text(header.substr(345, 155));
      tar_text(header.substr(257, 6)) == "ustar" && !prefix.empty())
    path.insert(0, std::string{prefix} + '/');
  if (path.starts_with('/') || ('/' + path + '/').find("/../") != path.npos)
    throw std::runtime_error("the path " + path + " leaves the archive");
  return path;
}

} // namespace

void tar_reader::take(std::string& into, std::size_t size) {
  source_(into, size);
  assert(into.size() <= size);
  if (into.size() != size)
    throw std::runtime_error("the archive is cut off");
}

void tar_reader::use_room(std::uint64_t bytes) {
  if (bytes > room_)
    throw std::runtime_error("the archive unpacks to more than 16 GB, or to "
                             "more than 300 times its size");
  room_ -= bytes;
}

void tar_reader::read(std::string& into, std::size_t size) {
  take(into, std::min<std::uint64_t>(size, left_));
  left_ -= into.size();
}

std::optional<std::string> tar_reader::next() {
  std::string block;
  for (;;) {
    for (left_ += padding_; left_ != 0;)
      read(block, tar_skip_step);
    take(block, tar_block);
    if (block.find_first_not_of('\0') == block.npos)
      break;
    const std::string_view header{block};
    const auto size = tar_number(header.substr(124, 12));
    if (!size || !has_tar_checksum(header))
      throw std::runtime_error("a tar header is damaged");
    if (++entries_ > tar_entries_max)
      throw std::runtime_error("the archive has more than 1,000 entries");
    use_room(*size);
    left_ = *size;
    padding_ = (tar_block - left_ % tar_block) % tar_block;
    auto path = tar_path(header);
    const char type = header[156];
    if (type == '0' || type == '\0')
      return path;
    // Folders and extended headers come from packing the files again.
    if (type != '5' && type != 'x' && type != 'g')
      throw std::runtime_error(path + " is a link or a special file");
  }
  // A compressed source verifies its checksum at the end.
  while (!block.empty()) {
    if (block.find_first_not_of('\0') != block.npos)
      throw std::runtime_error("data follows the end of the archive");
    source_(block, tar_skip_step);
    use_room(block.size());
  }
  return std::nullopt;
}

} // namespace troupe::cli
