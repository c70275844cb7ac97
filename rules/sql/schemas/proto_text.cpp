#include "rules/sql/schemas/proto_text.hpp"

#include <algorithm>
#include <re2/re2.h>

namespace troupe::rules::sql::protobuf {

namespace {

/// The size of the string literal at the start of `text`, with its quotes.
std::size_t literal_size(std::string_view text) {
  std::size_t end = 1;
  while (end < text.size() && text[end] != text[0] && text[end] != '\n')
    end += text[end] == '\\' ? 2 : 1;
  return std::min(end + 1, text.size());
}

} // namespace

std::string without_comments(std::string_view text) {
  std::string result;
  bool follows_gap = false;
  while (!text.empty()) {
    std::size_t size = 1;
    bool is_gap = true;
    if (text.starts_with("//")) {
      size = std::min(text.find('\n'), text.size());
    } else if (text.starts_with("/*")) {
      const auto end = text.find("*/", 2);
      is_gap = end != text.npos; // The parser reports an open comment.
      size = is_gap ? end + 2 : text.size();
    } else if (text[0] == '"' || text[0] == '\'') {
      size = literal_size(text);
      is_gap = false;
    } else {
      is_gap = std::string_view{" \t\r\n"}.find(text[0]) != text.npos;
    }
    const auto piece = text.substr(0, size);
    text.remove_prefix(size);
    if (is_gap)
      result.append(static_cast<std::size_t>(std::ranges::count(piece, '\n')),
                    '\n');
    else if (follows_gap && !result.empty() && result.back() != '\n')
      result.append(" ").append(piece);
    else
      result.append(piece);
    follows_gap = is_gap;
  }
  return result;
}

std::vector<std::string> imported_paths(std::string_view text) {
  static const RE2 import_statement{
    R"(\bimport\s*(?:public|weak)?\s*["']([^"'\n]+)["']\s*;)"};
  const auto code = without_comments(text);
  re2::StringPiece rest{code};
  std::vector<std::string> paths;
  for (std::string path; RE2::FindAndConsume(&rest, import_statement, &path);)
    paths.push_back(path);
  return paths;
}

} // namespace troupe::rules::sql::protobuf
