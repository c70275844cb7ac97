#pragma once
// Text that people wrote with whatever program, as UTF-8 without its extras.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::base {

/// A text is not UTF-8. `what` says which encoding it has and how to convert
/// it, as a sentence whose subject is the file.
class wrong_encoding : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Returns iconv's name for the UTF-16 or UTF-32 of a file, or an empty text.
std::string_view wide_encoding(std::string_view bytes);

/// Takes the byte order mark off, which Windows' editors and spreadsheets put
/// in front of UTF-8. All other bytes stay: a password may be any.
/// @throws wrong_encoding  the bytes are UTF-16 or UTF-32, with a mark or not.
std::string without_mark(std::string bytes);

/// The text of a file that has lines: `without_mark`, and each line ends with
/// a line feed alone. Whether names in it are UTF-8 is for its parser to say,
/// who knows the line; a comment may be anything.
/// @throws wrong_encoding  as `without_mark`
std::string text_of_lines(std::string bytes);

/// `text_of_lines` of a file.
/// @throws std::filesystem::filesystem_error  as `read_whole_file`
/// @throws wrong_encoding  as `without_mark`, the file's name in front
std::string read_text_file(const std::filesystem::path& path,
                           std::uint64_t limit);

/// @returns the first line, from 1, that is not UTF-8, or 0.
std::size_t line_not_utf8(std::string_view text);

/// How to mend a text of which a part is not UTF-8.
inline constexpr std::string_view not_utf8 =
  "is not UTF-8: save the file as UTF-8, or convert it, e.g. from Windows' "
  "Western European encoding with iconv -f WINDOWS-1252 -t UTF-8";

} // namespace troupe::base
