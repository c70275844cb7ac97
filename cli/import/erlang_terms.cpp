#include "cli/import/erlang_terms.hpp"

#include <algorithm>

namespace troupe::cli {

namespace {

constexpr std::size_t depth_max = 64; ///< reading recurses once for each

bool is_word(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
         || (c >= '0' && c <= '9') || c == '_' || c == '@';
}

class parser {
public:
  explicit parser(std::string_view text) : text_(text) {}

  std::vector<erlang_term> run() {
    std::vector<erlang_term> all;
    for (skip(); at_ != text_.size(); skip()) {
      all.push_back(read());
      skip();
      if (peek() != '.')
        fail("a full stop is missing after the term of line "
             + std::to_string(all.back().line));
      ++at_;
    }
    return all;
  }

private:
  [[noreturn]] void fail(std::string text) const {
    throw erlang_mistake{line_, std::move(text)};
  }

  char peek() const { return at_ < text_.size() ? text_[at_] : '\0'; }

  /// Spaces and comments.
  void skip() {
    while (at_ != text_.size()) {
      const char c = peek();
      if (c == '%') {
        at_ = std::min(text_.find('\n', at_), text_.size());
        continue;
      }
      if (c != ' ' && c != '\t' && c != '\r' && c != '\n')
        return;
      line_ += c == '\n' ? 1 : 0;
      ++at_;
    }
  }

  erlang_term read() {
    if (++depth_ > depth_max)
      fail("more than " + std::to_string(depth_max)
           + " levels of brackets are nested");
    erlang_term made;
    made.line = line_;
    const char c = peek();
    if (c == '{' || c == '[') {
      made.what = c == '{' ? erlang_term::kind::tuple : erlang_term::kind::list;
      read_items(made, c == '{' ? '}' : ']');
    } else if (c == '"') {
      made.what = erlang_term::kind::text;
      for (; peek() == '"'; skip()) // "a" "b" is one
        made.text += quoted('"');
    } else if (text_.substr(at_).starts_with("<<")) {
      read_binary(made);
    } else if (c == '\'') {
      made.text = quoted('\'');
    } else if ((c >= '0' && c <= '9') || c == '-') {
      made.what = erlang_term::kind::number;
      do
        made.text += text_[at_++];
      while (is_word(peek()));
    } else if (c >= 'a' && c <= 'z') {
      while (is_word(peek()))
        made.text += text_[at_++];
    } else {
      fail(at_ == text_.size() ? std::string{"the file ends within a term"}
                               : std::string{"no term begins with "} + c);
    }
    --depth_;
    return made;
  }

  void read_items(erlang_term& into, char end) {
    ++at_;
    for (skip(); peek() != end; skip()) {
      if (!into.items.empty()) {
        if (peek() != ',')
          fail(std::string{"a comma or "} + end + " is missing");
        ++at_;
        skip();
      }
      into.items.push_back(read());
    }
    ++at_;
  }

  /// `<<"text">>`, `<<"text"/utf8>>`
  void read_binary(erlang_term& into) {
    into.what = erlang_term::kind::text;
    at_ += 2;
    skip();
    if (peek() == '"')
      into.text = quoted('"');
    if (text_.substr(at_).starts_with("/utf8"))
      at_ += 5;
    skip();
    if (!text_.substr(at_).starts_with(">>"))
      fail("a binary is written as <<\"text\">>");
    at_ += 2;
  }

  std::string quoted(char quote) {
    const auto begin = line_;
    std::string made;
    for (++at_; peek() != quote; ++at_) {
      if (at_ == text_.size()) {
        line_ = begin;
        fail("the quote is not closed");
      }
      const bool is_escape = peek() == '\\' && at_ + 1 != text_.size();
      if (is_escape)
        ++at_;
      if (peek() == '\n')
        ++line_;
      made += is_escape ? escaped(peek()) : peek();
    }
    ++at_;
    return made;
  }

  /// The character that a backslash followed by `c` stands for.
  char escaped(char c) const {
    constexpr std::string_view letters = "bdefnrstv";
    constexpr std::string_view meanings = "\b\x7F\x1B\f\n\r \t\v";
    if (c == 'x' || c == '^' || (c >= '0' && c <= '7'))
      fail("character codes after a backslash are not supported; write the "
           "character itself");
    const auto found = letters.find(c);
    return found == letters.npos ? c : meanings[found];
  }

  std::string_view text_;
  std::size_t at_ = 0;
  std::size_t line_ = 1;
  std::size_t depth_ = 0;
};

} // namespace

std::variant<std::vector<erlang_term>, erlang_mistake>
parse_erlang_terms(std::string_view text) {
  try {
    return parser{text}.run();
  } catch (erlang_mistake& mistake) {
    return std::move(mistake);
  }
}

} // namespace troupe::cli
