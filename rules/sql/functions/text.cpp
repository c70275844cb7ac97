// Text as characters: what a reader sees as one (a grapheme cluster).

#include "rules/sql/functions/call.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <set>
#include <unicase.h>
#include <unictype.h>
#include <unigbrk.h>
#include <unistr.h>

namespace troupe::rules::sql {

namespace {

/// Where the characters of valid UTF-8 start.
class characters {
public:
  explicit characters(std::string_view text) : starts_(text.size(), is_start) {
    const auto stands_alone = [](unsigned char x) {
      return x < 0x80 && x != '\r';
    };
    if (!std::all_of(text.begin(), text.end(), stands_alone))
      u8_grapheme_breaks(bytes_of(text), text.size(), starts_.data());
  }

  std::int64_t count() const {
    return std::count(starts_.begin(), starts_.end(), is_start);
  }

  /// The offset `count` characters behind `offset`, or that of the end.
  std::size_t advance(std::size_t offset, std::int64_t count) const {
    for (; count > 0 && offset < starts_.size(); --count)
      offset = std::min(starts_.find(is_start, offset + 1), starts_.size());
    return offset;
  }

private:
  static constexpr char is_start = 1;

  std::string starts_; ///< for each byte
};

template <auto Convert>
value in_case(const call& in) {
  const auto text = in.utf8(0);
  std::size_t size = 0;
  const std::unique_ptr<void, void (*)(void*)> converted{
    Convert(bytes_of(text), text.size(), nullptr, nullptr, nullptr, &size),
    std::free};
  if (!converted)
    throw std::bad_alloc{};
  return in.result({static_cast<const char*>(converted.get()), size});
}

/// Requires that `text` is not empty.
ucs4_t take_code_point(std::string_view& text) {
  ucs4_t code_point = 0;
  text.remove_prefix(u8_mbtouc(&code_point, bytes_of(text), text.size()));
  return code_point;
}

template <bool Leading, bool Trailing>
value trimmed(const call& in) {
  std::set<ucs4_t> given;
  for (auto rest = in.text_or(1, ""); !rest.empty();)
    given.insert(take_code_point(rest));
  const auto text = in.utf8(0);
  std::size_t begin = 0;
  std::size_t end = 0;
  for (auto rest = text; !rest.empty();) {
    const auto x = take_code_point(rest);
    const bool goes = in.size() == 2 ? given.contains(x)
                                     : uc_is_property_pattern_white_space(x);
    if (!goes)
      end = text.size() - rest.size();
    else if (Leading && end == 0)
      begin = text.size() - rest.size();
  }
  return value::text(
    text.substr(0, Trailing ? std::max(begin, end) : text.size())
      .substr(begin));
}

value reversed(const call& in) {
  const auto text = in.utf8(0);
  const characters all{text};
  std::string out(text.size(), '\0');
  for (std::size_t at = 0; at < text.size();) {
    const auto next = all.advance(at, 1);
    text.copy(&out[text.size() - next], next - at, at);
    at = next;
  }
  return in.result(out);
}

value substring(const call& in) {
  const auto text = in.utf8(0);
  const characters all{text};
  const auto begin = all.advance(0, in.integer_in(1, 0));
  const auto end =
    in.size() == 3 ? all.advance(begin, in.integer_in(2, 0)) : text.size();
  return value::text(text.substr(begin, end - begin));
}

value padded(const call& in) {
  in.note_cost_from(1);
  in.note_cost_from(3);
  const auto count = characters{in.utf8(0)}.count();
  const auto missing =
    std::max(in.integer_in(1, INT64_MIN, text_max), count) - count;
  const auto side = in.text_or(2, "trailing");
  const auto before = side == "leading" ? missing
                      : side == "both"  ? missing / 2
                                        : 0;
  const auto filler = in.text_or(3, " ");
  const auto filling_size = missing * filler.size();
  check_text_size(filling_size);
  std::string out{filler};
  while (out.size() < filling_size)
    out += out;
  out.resize(filling_size);
  return in.result(out.insert(before * filler.size(), in.text(0)));
}

value concatenated(const call& in) {
  std::string out;
  for (const auto part : in.size() == 1 ? in.array(0) : in.all())
    append_bounded(out, in.str(part));
  return in.result(out);
}

value first_byte(const call& in) {
  if (in.text(0).empty())
    fail("the text is empty");
  return value::integer(bytes_of(in.text(0))[0]);
}

/// Takes what follows a backslash from `rest`, and returns what it means.
std::string take_escape(std::string_view& rest) {
  constexpr std::string_view names = "abfnrtv'\"?\\";
  constexpr std::string_view meanings = "\a\b\f\n\r\t\v'\"?\\";
  if (rest.starts_with('x')) {
    ucs4_t code_point = 0;
    const auto read = std::from_chars(
      rest.data() + 1, rest.data() + rest.size(), code_point, 16);
    std::uint8_t bytes[4];
    const int size = u8_uctomb(bytes, code_point, sizeof bytes);
    if (read.ec != std::errc{} || size < 0)
      fail("\\x must be followed by a code point in hexadecimal digits");
    rest.remove_prefix(read.ptr - rest.data());
    return {bytes, bytes + size};
  }
  const auto known =
    rest.empty() ? std::string_view::npos : names.find(rest[0]);
  if (known == std::string_view::npos)
    fail("a backslash must be followed by x or by one of "
         + std::string{names});
  rest.remove_prefix(1);
  return {meanings[known]};
}

value unescaped(const call& in) {
  std::string out;
  for (auto rest = in.text(0);; out += take_escape(rest)) {
    const auto backslash = rest.find('\\');
    out += rest.substr(0, backslash);
    if (backslash == std::string_view::npos)
      return in.result(out);
    rest.remove_prefix(backslash + 1);
  }
}

constexpr function text_table[] = {
  {"lower", 1, 1, in_case<u8_tolower>},
  {"upper", 1, 1, in_case<u8_toupper>},
  {"trim", 1, 2, trimmed<true, true>},
  {"ltrim", 1, 2, trimmed<true, false>},
  {"rtrim", 1, 2, trimmed<false, true>},
  {"reverse", 1, 1, reversed},
  {"strlen", 1, 1,
   [](const call& in) {
     return value::integer(characters{in.utf8(0)}.count());
   }},
  {"substr", 2, 3, substring},
  {"pad", 2, 4, padded, {"", "", "trailing, leading, both"}},
  {"concat", 1, any_arity, concatenated},
  {"ascii", 1, 1, first_byte},
  {"unescape", 1, 1, unescaped},
};

} // namespace

function_family text_functions() { return text_table; }

} // namespace troupe::rules::sql
