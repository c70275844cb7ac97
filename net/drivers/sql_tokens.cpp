#include "net/drivers/sql_tokens.hpp"

#include "base/ascii.hpp"
#include "net/drivers/failure.hpp"

#include <algorithm>

namespace troupe::net::drivers {
namespace {

using kind = sql_token::kind;
using piece = sql_piece;

/// Stands for a placeholder while the statement is read.
constexpr char hole = '\0';

bool is_of_word(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return std::isalnum(byte) != 0 || c == '_' || c == '$' || byte >= 0x80;
}

bool is_space(char c) {
  return std::isspace(static_cast<unsigned char>(c)) != 0;
}

bool has(std::string_view text, char c) {
  return text.find(c) != std::string_view::npos;
}

class scanner {
public:
  scanner(std::span<const piece> source, sql_dialect dialect,
          bool binds_double_quoted)
    : mysql_{dialect == sql_dialect::mysql},
      binds_double_quoted_{binds_double_quoted} {
    for (const auto& one : source) {
      if (has(one.text, hole))
        throw std::invalid_argument{"must not contain the character U+0000"};
      text_ += one.is_placeholder ? std::string(1, hole) : one.text;
      if (one.is_placeholder)
        placeholders_.push_back(one);
    }
    rest_ = text_;
  }

  std::vector<sql_token> tokens() {
    std::vector<sql_token> all;
    for (bool spaced = skip_space(); !rest_.empty(); spaced = skip_space()) {
      auto token = next();
      token.after_space = spaced;
      if (!spaced && !all.empty()
          && (are_glued(all.back(), token) || are_glued(token, all.back())))
        misplaced(placeholders_[used_ - 1], "is part of a word");
      all.push_back(std::move(token));
    }
    return all;
  }

private:
  static bool are_glued(const sql_token& one, const sql_token& other) {
    return one.type == kind::parameter && other.type != kind::other;
  }

  [[noreturn]] static void misplaced(const piece& which, const char* how) {
    throw std::invalid_argument{
      cited("${" + which.text + "}") + " " + how
      + "; a placeholder is a value, never a name: write it alone, or within "
        "single quotes without backslashes"};
  }

  [[noreturn]] void unclosed() const {
    throw std::invalid_argument{"the quote or comment that begins at "
                                + cited(rest_.substr(0, rest_.find(hole)))
                                + " is not closed"};
  }

  char at(std::size_t i) const { return i < rest_.size() ? rest_[i] : ' '; }

  std::string_view take(std::size_t size) {
    const auto taken = rest_.substr(0, size);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  bool skip_space() {
    const auto before = rest_.size();
    while (const auto size = space_size()) {
      const auto skipped = take(size);
      used_ += std::count(skipped.begin(), skipped.end(), hole);
    }
    return rest_.size() != before;
  }

  std::size_t space_size() const {
    if ((rest_.starts_with("--") && (!mysql_ || is_space(at(2))))
        || (mysql_ && at(0) == '#'))
      return rest_.find('\n');
    if (rest_.starts_with("/*") && !has("!+", at(2)))
      return comment_size();
    return !rest_.empty() && is_space(at(0)) ? 1 : 0;
  }

  std::size_t comment_size() const {
    int depth = 1; // PostgreSQL's nest
    for (std::size_t i = 2; i < rest_.size(); ++i) {
      const auto pair = rest_.substr(i, 2);
      if (pair != "*/" && (pair != "/*" || mysql_))
        continue;
      depth += pair == "*/" ? -1 : 1;
      if (depth == 0)
        return i + 2;
      ++i;
    }
    unclosed();
  }

  std::size_t quoted_size(std::size_t opening, bool backslash_escapes) const {
    const char quote = at(opening);
    for (auto i = opening + 1; i < rest_.size(); ++i) {
      if (at(i) == quote && at(i + 1) != quote)
        return i + 1;
      if (at(i) == quote || (backslash_escapes && at(i) == '\\'))
        ++i;
    }
    unclosed();
  }

  /// Of `$tag$…$tag$`.
  std::size_t dollar_quoted_size() const {
    const auto tag = rest_.substr(0, rest_.find('$', 1) + 1);
    const auto end = rest_.find(tag, tag.size());
    if (tag.empty() || end == std::string_view::npos)
      unclosed();
    return end + tag.size();
  }

  sql_token next() {
    const char first = at(0);
    if (first == hole)
      return parameter(take(1));
    if (first == '\'')
      return single_quoted();
    if (binds_double_quoted_ && first == '"' && at(1) == hole && at(2) == '"'
        && at(3) != '"')
      return parameter(take(3).substr(1, 1));
    if (first == '"' || (mysql_ && first == '`'))
      return verbatim(kind::quoted_name,
                      quoted_size(0, mysql_ && first == '"'));
    if (rest_.starts_with("/*"))
      return verbatim(kind::other, comment_size());
    if (mysql_ ? first == '?' : first == '$' && has("0123456789", at(1)))
      throw std::invalid_argument{
        "nothing is bound to ? or $1; name a field, as in ${payload}"};
    if (!mysql_ && first == '$')
      return verbatim(kind::other, dollar_quoted_size());
    if (!mysql_ && has("eE", first) && at(1) == '\'')
      return verbatim(kind::other, quoted_size(1, true));
    const auto size =
      std::find_if_not(rest_.begin(), rest_.end(), is_of_word) - rest_.begin();
    return size > 0 ? verbatim(kind::word, size) : verbatim(kind::other, 1);
  }

  sql_token verbatim(kind type, std::size_t size) {
    const auto text = take(size);
    if (has(text, hole))
      misplaced(placeholders_[used_], "cannot be bound within these quotes");
    return {.type = type, .text = std::string{text}};
  }

  // What a backslash means depends on settings of the server.
  sql_token single_quoted() {
    const auto size = quoted_size(0, mysql_);
    const auto content = rest_.substr(1, size - 2);
    if (!has(content, hole) || has(content, '\\'))
      return verbatim(kind::other, size);
    take(size);
    auto token = parameter(content);
    token.is_quoted = true;
    return token;
  }

  sql_token parameter(std::string_view content) {
    std::vector<piece> pieces;
    for (std::size_t i = 0; i < content.size(); ++i) {
      if (content[i] == hole) {
        pieces.push_back(placeholders_[used_++]);
        continue;
      }
      if (pieces.empty() || pieces.back().is_placeholder)
        pieces.emplace_back();
      pieces.back().text += content[i];
      if (content[i] == '\'')
        ++i; // it is written twice
    }
    return {.type = kind::parameter, .pieces = std::move(pieces)};
  }

  bool mysql_;
  bool binds_double_quoted_;
  std::string text_;
  std::string_view rest_; ///< of `text_`
  std::vector<piece> placeholders_;
  std::size_t used_ = 0; ///< placeholders before `rest_`
};

} // namespace

bool sql_token::is(const char* wanted) const {
  return base::equal_ignoring_case(text, wanted);
}

std::vector<sql_token> sql_tokens_of(std::span<const sql_piece> source,
                                     sql_dialect dialect,
                                     bool binds_double_quoted) {
  return scanner{source, dialect, binds_double_quoted}.tokens();
}

std::string sql_text_of(std::span<const sql_token> tokens, sql_dialect dialect,
                        std::size_t parameters_before) {
  std::string out;
  for (const auto& token : tokens) {
    if (token.after_space && !out.empty())
      out += ' ';
    if (token.type != kind::parameter)
      out += token.text;
    else if (dialect == sql_dialect::mysql)
      out += '?';
    else
      out += '$' + std::to_string(++parameters_before);
  }
  return out;
}

} // namespace troupe::net::drivers
