#include "rules/sql/schemas/json_pattern.hpp"

#include <cassert>
#include <charconv>
#include <unictype.h>

namespace troupe::rules::sql::json_schema {

namespace {
namespace ecma {

// Each set ends with a range, so that a `-` after it stays a character.
constexpr std::string_view spaces =
  R"(\x{20}\x{a0}\x{1680}\x{202f}\x{205f}\x{3000}\x{feff}\x{9}-\x{d})"
  R"(\x{2000}-\x{200a}\x{2028}-\x{2029})";
constexpr std::string_view no_spaces =
  R"(\x{0}-\x{8}\x{e}-\x{1f}\x{21}-\x{9f}\x{a1}-\x{167f}\x{1681}-\x{1fff})"
  R"(\x{200b}-\x{2027}\x{202a}-\x{202e}\x{2030}-\x{205e}\x{2060}-\x{2fff})"
  R"(\x{3001}-\x{fefe}\x{ff00}-\x{10ffff})";

/// The number of the escape `\uXXXX` at the start of the text, or 0.
unsigned leading_code_unit(std::string_view text) {
  unsigned unit = 0;
  if (text.starts_with("\\u") && text.size() >= 6)
    std::from_chars(text.data() + 2, text.data() + 6, unit, 16);
  return unit;
}

/// RE2 knows scripts without a prefix, and categories by their short names.
std::string property_for_re2(std::string_view name) {
  for (const std::string_view prefix :
       {"General_Category=", "gc=", "Script=", "sc="})
    if (name.starts_with(prefix))
      name.remove_prefix(prefix.size());
  const std::string given{name == "digit" ? "Nd" : name};
  const auto category = uc_general_category_byname(given.c_str());
  const auto* brief =
    category.bitmask == 0 ? nullptr : uc_general_category_name(category);
  return brief != nullptr ? brief : given;
}

/// Rewrites what RE2 reads differently or not at all. RE2's own additions, such
/// as `(?s)` and `[[:alpha:]]`, are errors in ECMA 262 and keep their meaning.
class translator {
public:
  explicit translator(std::string_view source) : rest_{source} {}

  std::string run() && {
    while (!rest_.empty())
      if (rest_.front() == '\\' && rest_.size() > 1)
        escape();
      else if (in_class_)
        class_item();
      else
        atom();
    return std::move(made_);
  }

private:
  void replace(std::size_t size, std::string_view with) {
    assert(size != 0);
    made_ += with;
    rest_.remove_prefix(std::min(size, rest_.size()));
  }
  void copy(std::size_t size) { replace(size, rest_.substr(0, size)); }
  void copy_through(std::string_view end) {
    const auto at = rest_.find(end, 2);
    copy(at == std::string_view::npos ? at : at + end.size());
  }
  void code_point(std::size_t size, unsigned code) {
    char digits[8];
    auto* end =
      std::to_chars(std::begin(digits), std::end(digits), code, 16).ptr;
    replace(size, "\\x{" + std::string{digits, end} + '}');
  }

  void atom() {
    if (rest_.front() == '[')
      return open_class();
    if (rest_.front() == '.' && !has_dot_flag_)
      return replace(1, R"([^\n\r\x{2028}\x{2029}])");
    if (rest_.starts_with("(?<") && !rest_.starts_with("(?<=")
        && !rest_.starts_with("(?<!") && rest_.find('>') != rest_.npos)
      return replace(rest_.find('>') + 1, "(?:");
    if (rest_.starts_with("(?"))
      has_dot_flag_ |=
        rest_.substr(2, rest_.find_first_not_of("imsU", 2) - 2).find('s')
        != std::string_view::npos;
    copy(1);
  }

  void open_class() {
    const bool is_negated = rest_.starts_with("[^");
    const std::size_t size = is_negated ? 2 : 1;
    const auto content = rest_.substr(size);
    if (content.starts_with(']')) {
      // In `[^]a]`, the first `]` is a member, as in RE2 and PCRE.
      auto next = content.find_first_of("[]\\", 1);
      while (next != content.npos && content[next] == '\\')
        next = content.find_first_of("[]\\", next + 2);
      if (next == content.npos || content[next] == '[')
        return replace(size + 1, is_negated ? R"([\x{0}-\x{10ffff}])"
                                            : R"([^\x{0}-\x{10ffff}])");
    }
    in_class_ = true;
    copy(content.starts_with(']') ? size + 1 : size);
  }

  void class_item() {
    if (rest_.starts_with("[:") && rest_.find(":]", 2) != rest_.npos)
      return copy_through(":]");
    if (rest_.starts_with("-\\s") || rest_.starts_with("-\\S"))
      return replace(1, "\\-");
    in_class_ = rest_.front() != ']';
    copy(1);
  }

  void escape() {
    const char letter = rest_[1];
    const char next = rest_.size() > 2 ? rest_[2] : '\0';
    const char lower = static_cast<char>(next | 0x20);
    if (letter == 's' || letter == 'S') {
      const std::string set{letter == 's' ? spaces : no_spaces};
      replace(2, in_class_ ? set : '[' + set + ']');
    } else if (letter == 'u') {
      unicode_escape();
    } else if (letter == 'b' && in_class_) {
      code_point(2, '\b');
    } else if (letter == 'c' && lower >= 'a' && lower <= 'z') {
      code_point(3, static_cast<unsigned>(lower - 'a' + 1));
    } else if (letter == 'Q') {
      copy_through("\\E");
    } else if (const auto end = rest_.find('}');
               (letter == 'p' || letter == 'P') && next == '{'
               && end != std::string_view::npos) {
      copy(3);
      replace(end - 2, property_for_re2(rest_.substr(0, end - 3)) + '}');
    } else {
      copy(2);
    }
  }

  void unicode_escape() {
    if (rest_.starts_with("\\u{") || rest_.size() < 6)
      return replace(2, rest_.starts_with("\\u{") ? "\\x" : "\\u");
    const auto high = leading_code_unit(rest_) - 0xD800;
    const auto low = leading_code_unit(rest_.substr(6)) - 0xDC00;
    if (high < 0x400 && low < 0x400)
      code_point(12, 0x10000 + (high << 10U) + low);
    else
      replace(6, "\\x{" + std::string{rest_.substr(2, 4)} + '}');
  }

  std::string_view rest_;
  std::string made_;
  bool in_class_ = false;
  bool has_dot_flag_ = false; ///< `(?s)` lets `.` match everything
};

} // namespace ecma

/// The only translation of `pattern_syntax::re2`: `\u4e00` becomes `\x{4e00}`.
std::string with_re2_codes(std::string_view source) {
  std::string made;
  while (!source.empty()) {
    const bool is_code = source.starts_with("\\u") && source.size() >= 6;
    const auto piece = source.substr(0, is_code             ? 6
                                        : source[0] == '\\' ? 2
                                                            : 1);
    if (is_code)
      made.append("\\x{").append(piece.substr(2)).append("}");
    else
      made += piece;
    source.remove_prefix(piece.size());
  }
  return made;
}

} // namespace

compiled_pattern compile_pattern(std::string_view source,
                                 pattern_syntax syntax) {
  RE2::Options options{RE2::Quiet};
  options.set_max_mem(1 << 20);
  const auto plain =
    std::make_shared<const RE2>(with_re2_codes(source), options);
  const int size = plain->ProgramSize();
  if (syntax == pattern_syntax::re2)
    return {plain, size};
  const auto text = ecma::translator{source}.run();
  if (text == plain->pattern())
    return {plain, size};
  if (plain->ok()) // The wider sets take several times the instructions.
    options.set_max_mem(options.max_mem() + std::int64_t{256} * size);
  const auto exact = std::make_shared<const RE2>(text, options);
  if (!plain->ok())
    return {exact, exact->ProgramSize()};
  return {exact->ok() ? exact : plain, size};
}

} // namespace troupe::rules::sql::json_schema
