#include "admin/api/zip_archive.hpp"

#include <boost/crc.hpp>

namespace troupe::admin {

namespace {

/// Little-endian, as all numbers of the format.
std::string u16(std::size_t x) {
  return {static_cast<char>(x), static_cast<char>(x >> 8)};
}
std::string u32(std::size_t x) { return u16(x) + u16(x >> 16); }

constexpr std::size_t version = 10;
constexpr std::size_t first_day = 0x21; ///< 1 January 1980

} // namespace

void zip_archive::add(std::string_view name, std::string_view content) {
  boost::crc_32_type crc;
  crc.process_bytes(content.data(), content.size());
  const auto facts = u16(version) + u16(0) + u16(0) // no flags, stored
                     + u16(0) + u16(first_day) + u32(crc.checksum())
                     + u32(content.size()) + u32(content.size())
                     + u16(name.size()) + u16(0); // no extra field
  directory_ += "PK\1\2" + u16(version) + facts
                + std::string(10, '\0') // comment, disk, attributes
                + u32(files_.size()) + std::string{name};
  files_.append("PK\3\4").append(facts).append(name).append(content);
  ++count_;
}

std::string zip_archive::finish() && {
  const auto end = "PK\5\6" + u32(0) // all on one disk
                   + u16(count_) + u16(count_) + u32(directory_.size())
                   + u32(files_.size()) + u16(0); // no comment
  return std::move(files_) + directory_ + end;
}

} // namespace troupe::admin
