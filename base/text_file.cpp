#include "base/text_file.hpp"

#include "base/utf8.hpp"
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

std::size_t line_not_utf8(std::string_view text) {
  if (is_utf8(text))
    return 0;
  const auto line_end = text.contains('\n') ? '\n' : '\r';
  std::size_t number = 1;
  for (; is_utf8(text.substr(0, text.find(line_end))); ++number)
    text.remove_prefix(text.find(line_end) + 1);
  return number;
}

} // namespace troupe::base
