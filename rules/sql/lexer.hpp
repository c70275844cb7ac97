// The words of a statement.
#pragma once

#include "rules/sql/arena.hpp"

#include <string>

namespace troupe::rules::sql {

enum class token_kind { end, word, number, text, quoted_name, symbol };

struct token {
  token_kind kind = token_kind::end;
  std::string_view text; ///< without quotes
  std::size_t offset = 0;

  /// Whether it is this symbol, or this keyword (given in capitals).
  bool is(std::string_view spelling) const noexcept;
  bool is_reserved() const noexcept;
  bool is_quoted() const noexcept {
    return kind == token_kind::text || kind == token_kind::quoted_name;
  }
};

/// Reads one token ahead. All that reads throws `syntax_error`.
class lexer {
public:
  /// Tokens borrow from both arguments.
  lexer(std::string_view source, arena& texts);

  const token& next() const noexcept { return next_; }
  token take();
  bool take_if(std::string_view spelling);
  void expect(std::string_view spelling, std::string_view remedy);

  /// A copy that lives as long as the tokens do.
  std::string_view keep(std::string_view text) { return texts_.copy(text); }

  /// From `offset` to the end of the last token taken.
  std::string_view source_since(std::size_t offset) const {
    return source_.substr(offset, taken_end_ - offset);
  }

  /// "expected `wanted`, found" the next token, and `remedy`.
  [[noreturn]] void refuse_next(std::string_view wanted,
                                std::string_view remedy) const;
  [[noreturn]] void refuse(std::size_t offset, std::string_view message) const;

private:
  char peek(std::size_t ahead = 0) const noexcept;
  void skip_while(bool (*belongs)(char));
  void skip_blanks_and_comments();
  void skip_number();
  void skip_symbol();
  token read_quoted();
  token read();

  std::string_view source_;
  arena& texts_;
  std::size_t at_ = 0;
  std::size_t taken_end_ = 0;
  token next_;
};

} // namespace troupe::rules::sql
