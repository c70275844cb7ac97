#include "base/table_text.hpp"

#include "base/text_file.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <iconv.h>
#include <memory>
#include <utility>

namespace troupe::base {

namespace {

using namespace std::string_view_literals;

constexpr auto table_mark = "\xEF\xBB\xBF"sv;

bool is_high(char byte) { return static_cast<unsigned char>(byte) >= 0x80; }

/// The number of the line in which `text` ends.
std::string last_line_of(std::string_view text) {
  const auto line_end = text.find('\n') != text.npos ? '\n' : '\r';
  return std::to_string(1 + std::count(text.begin(), text.end(), line_end));
}

error not_in_encoding(const std::string& line, std::string_view encoding) {
  return {error_kind::invalid,
          "line " + line + " is not valid " + std::string{encoding}
            + "; save the file as CSV in UTF-8, or name its encoding"};
}

result<std::string> convert_to_utf8(std::string& bytes,
                                    const std::string& encoding) {
  auto* const opened = ::iconv_open("UTF-8", encoding.c_str());
  if (reinterpret_cast<std::intptr_t>(opened) == -1)
    return error{error_kind::invalid,
                 "the C library of this machine cannot convert " + encoding
                   + "; save the file as CSV in UTF-8"};
  const std::unique_ptr<void, int (*)(iconv_t)> converter{opened,
                                                          &::iconv_close};
  std::string text;
  text.reserve(bytes.size() + bytes.size() / 2);
  auto* input = bytes.data();
  auto input_left = bytes.size();
  std::array<char, 16'384> part{};
  while (input_left != 0) {
    auto* output = part.data();
    auto output_left = part.size();
    const bool has_failed =
      ::iconv(converter.get(), &input, &input_left, &output, &output_left)
        == static_cast<std::size_t>(-1)
      && errno != E2BIG;
    text.append(part.data(), output);
    if (has_failed)
      return not_in_encoding(last_line_of(text), encoding);
  }
  return text;
}

/// The characters of two bytes in a file. Western text and Big5 are mostly
/// valid GB18030 too, so only the share of unusual characters tells them apart.
struct byte_pairs {
  std::size_t all = 0;
  /// An accented letter pairs up with the letter after it. Few characters of
  /// GB18030 have such an ASCII byte.
  std::size_t with_letter = 0;
  /// Big5 has its commonest characters where GB18030 has kana and symbols.
  std::size_t common_in_big5 = 0;
  /// Big5 has rare characters or none where GB18030 has these.
  std::size_t rare_in_big5 = 0;

  explicit byte_pairs(std::string_view bytes) {
    for (std::size_t at = 0; at + 1 < bytes.size(); ++at) {
      if (!is_high(bytes[at]))
        continue;
      const auto first = static_cast<unsigned char>(bytes[at]);
      const auto second = bytes[++at];
      ++all;
      if (second >= '0' && second <= '9') // half of a character of four bytes
        continue;
      with_letter += is_high(second) ? 0 : 1;
      common_in_big5 += first >= 0xA4 && first <= 0xAF ? 1 : 0;
      rare_in_big5 += first < 0xA1 || first > 0xC6 ? 1 : 0;
    }
  }

  bool may_be_gb18030() const {
    return with_letter * 4 <= all && common_in_big5 * 10 <= all;
  }
};

/// Whether the lines before `bad_line` show that the file was meant as UTF-8.
bool begins_as_utf8(std::string_view bytes, std::size_t bad_line) {
  constexpr std::size_t convincing_bytes = 32;
  std::size_t high_bytes = 0;
  for (std::size_t at = 0, line = 1; line < bad_line; ++at) {
    line += bytes[at] == '\n' ? 1 : 0;
    high_bytes += is_high(bytes[at]) ? 1 : 0;
  }
  return high_bytes >= convincing_bytes;
}

result<std::string> detect_encoding(std::string_view bytes) {
  const auto bad_line = line_not_utf8(bytes);
  if (bad_line == 0 || begins_as_utf8(bytes, bad_line))
    return std::string{"utf-8"};
  if (byte_pairs{bytes}.may_be_gb18030())
    return std::string{"gb18030"};
  return error{error_kind::invalid,
               "line " + std::to_string(bad_line)
                 + " is not UTF-8, and the file does not look like GB18030; "
                   "save it as CSV in UTF-8, or name its encoding, such as "
                   "big5 or windows-1252"};
}

result<std::string> choose_encoding(std::string_view bytes,
                                    std::string_view named) {
  std::string encoding{bytes.starts_with(table_mark)   ? "utf-8"sv
                       : !wide_encoding(bytes).empty() ? wide_encoding(bytes)
                                                       : named};
  if (encoding.empty())
    return detect_encoding(bytes);
  for (auto& c : encoding)
    if (c >= 'A' && c <= 'Z')
      c = static_cast<char>(c - 'A' + 'a');
  return encoding;
}

bool is_table_encoding(std::string_view name) {
  const auto all = '|' + std::string{table_encodings} + '|';
  return name.find('|') == name.npos
         && all.find('|' + std::string{name} + '|') != all.npos;
}

} // namespace

result<table_text> decode_table(std::string bytes, std::string_view encoding) {
  if (!encoding.empty() && !is_table_encoding(encoding))
    return error{error_kind::invalid, "the encoding has to be one of "
                                        + std::string{table_encodings}};
  if (bytes.starts_with("PK\x03\x04"sv)
      || bytes.starts_with("\xD0\xCF\x11\xE0"sv))
    return error{error_kind::invalid,
                 "the file is a workbook or an archive; save its sheet as CSV"};
  auto chosen = choose_encoding(bytes, encoding);
  if (!chosen)
    return chosen.error();
  const bool is_uncertain = encoding.empty() && *chosen == "gb18030"
                            && byte_pairs{bytes}.rare_in_big5 == 0;
  if (*chosen != "utf-8") {
    auto converted = convert_to_utf8(bytes, *chosen);
    if (!converted)
      return converted.error();
    bytes = std::move(*converted);
  }
  if (const auto line = line_not_utf8(bytes))
    return not_in_encoding(std::to_string(line), *chosen);
  if (bytes.starts_with(table_mark))
    bytes.erase(0, table_mark.size());
  return table_text{std::move(bytes), std::move(*chosen), is_uncertain};
}

} // namespace troupe::base
