#pragma once
// Converts a file that a spreadsheet has saved as text to UTF-8.

#include "base/result.hpp"

#include <string>
#include <string_view>

namespace troupe::base {

/// The encodings that a caller can name.
inline constexpr std::string_view table_encodings =
  "utf-8|gb18030|utf-16le|utf-16be|big5|windows-1252";

struct table_text {
  std::string text;     ///< valid UTF-8 without a byte order mark
  std::string encoding; ///< that of the file, in lower case
  /// The encoding was recognized from so few characters that it may be another.
  bool is_uncertain = false;
};

/// Without an `encoding`, it recognizes UTF-8, UTF-16, UTF-32 and GB18030, and
/// refuses a file that may as well be something else. A byte order mark wins
/// over `encoding`. It may load a module of iconv, so it is not for reactors.
result<table_text> decode_table(std::string bytes, std::string_view encoding);

} // namespace troupe::base
