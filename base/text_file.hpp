#pragma once
// Turns the bytes of a file or an upload into text.

#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::base {

/// The encodings that a user can name.
inline constexpr std::string_view text_encodings =
  "utf-8|gb18030|utf-16le|utf-16be|big5|windows-1252";

/// How a user can name the encoding of a file, which a refusal explains.
enum class named_with : std::uint8_t {
  iconv,     ///< The file has to be converted, as one that the broker reads.
  option,    ///< `--encoding`
  parameter, ///< `?encoding=`
};

struct text_encoding {
  std::string name{}; ///< one of `text_encodings`; empty if none was named
  named_with way = named_with::iconv;
};

struct decoded_text {
  std::string text;     ///< UTF-8 without a byte order mark and U+0000
  std::string encoding; ///< that of the bytes, in lower case
};

/// A byte order mark decides, else the named encoding, else UTF-8. The error
/// has the first line that does not fit. It may load a module of iconv, so it
/// is not for reactors.
result<decoded_text> decode_text(std::string bytes,
                                 const text_encoding& named = {});

/// `what` is the error of `decode_text`.
class wrong_encoding : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// `decode_text`, after which each line ends with a line feed alone.
/// @throws wrong_encoding
std::string text_of_lines(std::string bytes, const text_encoding& named = {});

/// `text_of_lines` of a file.
/// @throws std::filesystem::filesystem_error  as `read_whole_file`
/// @throws wrong_encoding  with the file's name in front
std::string read_text_file(const std::filesystem::path& path,
                           std::uint64_t limit,
                           const text_encoding& named = {});

/// The text of a file with a password or key. A secret may be any bytes, so
/// those that are no text stay as they are.
std::string decode_secret(std::string bytes);

/// @returns the first line, from 1, that is not UTF-8 or has U+0000, or 0.
std::size_t line_not_utf8(std::string_view text);

} // namespace troupe::base
