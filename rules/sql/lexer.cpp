#include "rules/sql/lexer.hpp"

#include "base/ascii.hpp"
#include "protocol/safe_text.hpp"
#include "rules/sql/syntax_error.hpp"

#include <algorithm>
#include <unictype.h>
#include <unistr.h>
#include <utility>

namespace troupe::rules::sql {

namespace {

constexpr std::string_view reserved_words[] = {
  "AND", "AS",     "CASE", "DO", "ELSE",   "END",  "FOREACH", "FROM",
  "IN",  "INCASE", "NOT",  "OR", "SELECT", "THEN", "WHEN",    "WHERE"};

/// The longer ones first.
constexpr std::string_view symbols[] = {
  "!=", "<>", "<=", ">=", "=~", "~=", "..", "=", "<", ">", "+",
  "-",  "*",  "/",  "(",  ")",  "[",  "]",  ",", ".", ";"};

bool is_digit(char x) { return x >= '0' && x <= '9'; }
bool is_blank(char x) { return x == ' ' || (x >= '\t' && x <= '\r'); }

/// Bytes of the name at the start of `text`. Letters of all scripts count, but
/// not their commas, quotes and spaces, which are pasted by mistake.
std::size_t word_size(std::string_view text) {
  const auto* bytes = reinterpret_cast<const std::uint8_t*>(text.data());
  std::size_t size = 0;
  while (size < text.size()) {
    ucs4_t x = 0;
    const int length = u8_mbtouc(&x, bytes + size, text.size() - size);
    if (!uc_is_property_id_continue(x) && x != '@' && x != '$')
      break;
    size += length;
  }
  return size;
}

} // namespace

bool token::is(std::string_view spelling) const noexcept {
  return !is_quoted() && base::equal_ignoring_case(text, spelling);
}

bool token::is_reserved() const noexcept {
  return std::any_of(std::begin(reserved_words), std::end(reserved_words),
                     [this](std::string_view word) { return is(word); });
}

lexer::lexer(std::string_view source, arena& texts)
  : source_{source},
    texts_{texts} {
  take();
}

token lexer::take() {
  taken_end_ = at_;
  return std::exchange(next_, read());
}

bool lexer::take_if(std::string_view spelling) {
  if (!next_.is(spelling))
    return false;
  take();
  return true;
}

void lexer::expect(std::string_view spelling, std::string_view remedy) {
  if (!take_if(spelling))
    refuse_next(spelling, remedy);
}

void lexer::refuse_next(std::string_view wanted,
                        std::string_view remedy) const {
  const auto found = next_.kind == token_kind::end
                       ? "the end"
                       : "'" + protocol::shortened(next_.text, 40) + "'";
  if (next_.is("IS"))
    remedy = "write is_null(x) or is_not_null(x)";
  else if (next_.is("LIKE"))
    remedy = "write regex_match(x, '^abc'), or topic =~ 'a/#'";
  else if (next_.is("BETWEEN"))
    remedy = "write x >= 1 AND x <= 9";
  refuse(next_.offset, "expected " + std::string{wanted} + ", found " + found
                         + "; " + std::string{remedy});
}

void lexer::refuse(std::size_t offset, std::string_view message) const {
  throw syntax_error{source_, offset, message};
}

char lexer::peek(std::size_t ahead) const noexcept {
  return at_ + ahead < source_.size() ? source_[at_ + ahead] : '\0';
}

void lexer::skip_while(bool (*belongs)(char)) {
  while (at_ < source_.size() && belongs(source_[at_]))
    ++at_;
}

void lexer::skip_blanks_and_comments() {
  skip_while(is_blank);
  while (peek() == '-' && peek(1) == '-') {
    skip_while([](char x) { return x != '\n'; });
    skip_while(is_blank);
  }
}

void lexer::skip_number() {
  skip_while(is_digit);
  if (peek() == '.' && is_digit(peek(1))) {
    ++at_;
    skip_while(is_digit);
  }
  const std::size_t before_exponent = peek(1) == '+' || peek(1) == '-' ? 2 : 1;
  if ((peek() == 'e' || peek() == 'E') && is_digit(peek(before_exponent))) {
    at_ += before_exponent;
    skip_while(is_digit);
  }
  if (word_size(source_.substr(at_)) > 0)
    refuse(at_, "a letter follows a number; write numbers in decimal, with a "
                "space after them");
}

void lexer::skip_symbol() {
  if (peek() == '=' && peek(1) == '=')
    refuse(at_, "== is not an operator; write =");
  for (const auto symbol : symbols) {
    if (source_.substr(at_).starts_with(symbol)) {
      at_ += symbol.size();
      return;
    }
  }
  const auto start = at_++;
  skip_while([](char x) { return (x & 0xc0) == 0x80; });
  refuse(start, "unexpected character '"
                  + std::string{source_.substr(start, at_ - start)}
                  + "'; write AND, OR, NOT and mod as words, punctuation in "
                    "ASCII, and texts and topics in quotes");
}

token lexer::read_quoted() {
  const auto start = at_;
  const char quote = source_[at_++];
  std::string text;
  while (peek() != quote || peek(1) == quote) {
    if (at_ == source_.size())
      refuse(start, "this quote is not closed; add the second, and write a "
                    "quote inside a text twice");
    text += peek();
    at_ += peek() == quote ? 2 : 1;
  }
  ++at_;
  return {quote == '"' ? token_kind::quoted_name : token_kind::text,
          texts_.copy(text), start};
}

token lexer::read() {
  skip_blanks_and_comments();
  const auto start = at_;
  if (at_ == source_.size())
    return {token_kind::end, {}, start};
  if (peek() == '\'' || peek() == '"')
    return read_quoted();
  auto kind = token_kind::symbol;
  // Behind a dot digits are a key: a.1.2 has two steps.
  if (is_digit(peek()) && !next_.is(".")) {
    kind = token_kind::number;
    skip_number();
  } else if (const auto size = word_size(source_.substr(at_)); size > 0) {
    kind = token_kind::word;
    at_ += size;
  } else {
    skip_symbol();
  }
  return {kind, source_.substr(start, at_ - start), start};
}

} // namespace troupe::rules::sql
