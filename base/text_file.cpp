#include "base/text_file.hpp"

#include "base/ascii.hpp"
#include "base/utf8.hpp"
#include "base/whole_file.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <iconv.h>
#include <memory>
#include <utility>

namespace troupe::base {

namespace {

using namespace std::string_view_literals;

constexpr auto utf8_mark = "\xEF\xBB\xBF"sv;

/// @returns an empty text if the bytes have no byte order mark.
std::string_view marked_encoding(std::string_view bytes) {
  // The mark of UTF-32 begins with that of UTF-16.
  if (bytes.starts_with("\xFF\xFE\0\0"sv)
      || bytes.starts_with("\0\0\xFE\xFF"sv))
    return "utf-32";
  if (bytes.starts_with("\xFF\xFE"sv) || bytes.starts_with("\xFE\xFF"sv))
    return "utf-16";
  return bytes.starts_with(utf8_mark) ? "utf-8" : "";
}

/// Ends the text with a byte that is not UTF-8 where the bytes do not fit.
result<std::string> convert_to_utf8(std::string bytes,
                                    const std::string& encoding) {
  if (encoding == "utf-8")
    return bytes;
  auto* const opened = ::iconv_open("UTF-8", encoding.c_str());
  if (reinterpret_cast<std::intptr_t>(opened) == -1)
    return error{error_kind::invalid,
                 "the C library of this machine cannot convert " + encoding
                   + "; save the file as UTF-8"};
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
      return std::move(text) + '\xFF';
  }
  return text;
}

std::string encoding_remedy(named_with way) {
  if (way == named_with::iconv)
    return "save the file as UTF-8, or convert it from its encoding, as with "
           "iconv -f GB18030 -t UTF-8";
  return std::string{"save the file as UTF-8, or name its encoding, as with "}
         + (way == named_with::option ? "--encoding gb18030"
                                      : "?encoding=gb18030");
}

} // namespace

result<decoded_text> decode_text(std::string bytes,
                                 const text_encoding& named) {
  auto encoding = named.name.empty() ? "utf-8" : lower_case(named.name);
  const std::string choices{text_encodings};
  if (encoding.contains('|')
      || !('|' + choices + '|').contains('|' + encoding + '|'))
    return error{error_kind::invalid,
                 "the encoding has to be one of " + choices};
  if (bytes.starts_with("PK\x03\x04"sv)
      || bytes.starts_with("\xD0\xCF\x11\xE0"sv))
    return error{error_kind::invalid,
                 "the file is a workbook or an archive; save its sheet as CSV"};
  const auto marked = marked_encoding(bytes);
  if (!marked.empty())
    encoding = marked;
  auto text = convert_to_utf8(std::move(bytes), encoding);
  if (!text)
    return text.error();
  if (const auto line = line_not_utf8(*text))
    return error{error_kind::invalid,
                 "line " + std::to_string(line)
                   + (is_utf8(*text) ? " has a zero byte"
                                     : " is not valid " + upper_case(encoding))
                   + "; "
                   + (marked.empty()
                        ? encoding_remedy(named.way)
                        : "the file's byte order mark names that encoding, so "
                          "correct the line")};
  if (text->starts_with(utf8_mark))
    text->erase(0, utf8_mark.size());
  return decoded_text{std::move(*text), std::move(encoding)};
}

std::string text_of_lines(std::string bytes, const text_encoding& named) {
  auto decoded = decode_text(std::move(bytes), named);
  if (!decoded)
    throw wrong_encoding(decoded.error().message);
  auto text = std::move(decoded->text);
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
                           std::uint64_t limit, const text_encoding& named) {
  auto bytes = read_whole_file(path, limit);
  try {
    return text_of_lines(std::move(bytes), named);
  } catch (const wrong_encoding& why) {
    throw wrong_encoding(path.string() + ": " + why.what());
  }
}

std::string decode_secret(std::string bytes) {
  if (auto decoded = decode_text(bytes))
    return std::move(decoded->text);
  return bytes.starts_with(utf8_mark) ? bytes.substr(utf8_mark.size())
                                      : std::move(bytes);
}

std::size_t line_not_utf8(std::string_view text) {
  // Without its byte order mark, UTF-16 of ASCII would pass for UTF-8.
  const auto is_text = [](std::string_view part) {
    return is_utf8(part) && !part.contains('\0');
  };
  if (is_text(text))
    return 0;
  const auto line_end = text.contains('\n') ? '\n' : '\r';
  std::size_t number = 1;
  for (; is_text(text.substr(0, text.find(line_end))); ++number)
    text.remove_prefix(text.find(line_end) + 1);
  return number;
}

} // namespace troupe::base
