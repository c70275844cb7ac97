#include "base/text_file.hpp"

#include "base/whole_file.hpp"

#include <algorithm>
#include <array>

namespace troupe::base {

namespace {

using namespace std::string_view_literals;

constexpr auto utf8_mark = "\xEF\xBB\xBF"sv;

/// Western text in UTF-16 has a zero in every other byte, which no file here
/// and hardly a password has.
/// @param first  of the zeros: 1 in little endian, 0 in big endian.
bool has_zeros_from(std::string_view bytes, std::size_t first) {
  constexpr std::size_t looked_at = 64;
  if (bytes.size() < 4 || bytes.size() % 2 != 0)
    return false;
  for (std::size_t i = 0; i != std::min(looked_at, bytes.size()); ++i)
    if ((bytes[i] == '\0') != (i % 2 == first))
      return false;
  return true;
}

/// Bytes of the character that `text` begins with; 0: it is ill-formed.
std::size_t character_size(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80)
    return 1;
  const std::size_t size = (lead & 0xE0U) == 0xC0U   ? 2
                           : (lead & 0xF0U) == 0xE0U ? 3
                           : (lead & 0xF8U) == 0xF0U ? 4
                                                     : 0;
  if (size == 0 || size > text.size())
    return 0;
  std::uint32_t code = lead & (0x7FU >> size);
  for (std::size_t i = 1; i < size; ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if ((byte & 0xC0U) != 0x80U)
      return 0;
    code = code << 6U | (byte & 0x3FU);
  }
  // Longer than needed, a surrogate, or past the last character.
  constexpr std::array<std::uint32_t, 5> least = {0, 0, 0x80, 0x800, 0x10000};
  const bool bad = code < least.at(size) || (code >= 0xD800 && code <= 0xDFFF)
                   || code > 0x10FFFF;
  return bad ? 0 : size;
}

/// Bytes in front of the first that is ill-formed.
std::size_t well_formed(std::string_view text) {
  std::size_t at = 0;
  while (at != text.size()) {
    const auto size = character_size(text.substr(at));
    if (size == 0)
      break;
    at += size;
  }
  return at;
}

} // namespace

std::string_view wide_encoding(std::string_view bytes) {
  // The mark of UTF-32 begins with that of UTF-16.
  if (bytes.starts_with("\xFF\xFE\0\0"sv)
      || bytes.starts_with("\0\0\xFE\xFF"sv))
    return "UTF-32";
  if (bytes.starts_with("\xFF\xFE"sv) || bytes.starts_with("\xFE\xFF"sv))
    return "UTF-16";
  return has_zeros_from(bytes, 1)   ? "UTF-16LE"sv
         : has_zeros_from(bytes, 0) ? "UTF-16BE"sv
                                    : ""sv;
}

std::string without_mark(std::string bytes) {
  if (const auto encoding = wide_encoding(bytes); !encoding.empty())
    throw wrong_encoding("is " + std::string{encoding.substr(0, 6)}
                         + ", and has to be UTF-8: save it as UTF-8, or "
                           "convert it with iconv -f "
                         + std::string{encoding} + " -t UTF-8");
  if (bytes.starts_with(utf8_mark))
    bytes.erase(0, utf8_mark.size());
  return bytes;
}

std::string text_of_lines(std::string bytes) {
  auto text = without_mark(std::move(bytes));
  if (text.find('\n') == text.npos) // lines may end as on classic Mac OS
    std::replace(text.begin(), text.end(), '\r', '\n');
  auto to = text.find("\r\n");
  if (to == text.npos)
    return text;
  for (auto from = to; from != text.size(); ++from)
    if (text[from] != '\r' || from + 1 == text.size() || text[from + 1] != '\n')
      text[to++] = text[from];
  text.resize(to);
  return text;
}

std::string read_text_file(const std::filesystem::path& path,
                           std::uint64_t limit) {
  auto bytes = read_whole_file(path, limit);
  try {
    return text_of_lines(std::move(bytes));
  } catch (const wrong_encoding& why) {
    throw wrong_encoding(path.string() + ": " + why.what());
  }
}

bool is_utf8(std::string_view text) { return well_formed(text) == text.size(); }

std::size_t line_not_utf8(std::string_view text) {
  const auto good = well_formed(text);
  if (good == text.size())
    return 0;
  const auto before = text.substr(0, good);
  return 1
         + static_cast<std::size_t>(
           std::count(before.begin(), before.end(), '\n'));
}

} // namespace troupe::base
