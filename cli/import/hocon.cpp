#include "cli/import/hocon.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <charconv>

namespace troupe::cli {

namespace {

/// Objects and lists inside each other; reading recurses once for each.
constexpr std::size_t depth_max = 64;

constexpr std::string_view triple = R"(""")";

/// What ends a text without quotes.
constexpr std::string_view delimiters = "{}[],:=\"#\n";

/// The key is not named: after a stray comma it is the rest of a password.
constexpr std::string_view no_value =
  "a key is not followed by = and a value; put a value that contains a comma "
  "in quotes";

/// Removes the indentation that all lines with text have in common.
std::string without_indentation(std::string_view text) {
  std::vector<std::string_view> lines;
  auto common = std::string_view::npos;
  for (std::size_t at = 0; at < text.size(); at += lines.back().size()) {
    const auto end = std::min(text.find('\n', at), text.size() - 1);
    const auto line = lines.emplace_back(text.substr(at, end + 1 - at));
    if (line.find_first_not_of(" \n") != line.npos)
      common = std::min(common, line.find_first_not_of(' '));
  }
  std::string result;
  for (const auto line : lines)
    result +=
      line.substr(std::min({common, line.find_first_not_of(' '), line.size()}));
  return result;
}

class parser {
public:
  parser(std::string_view text, const std::string& file,
         const hocon_includer& includer, std::size_t first_line)
    : text_(text),
      includer_(includer),
      file_(std::make_shared<const std::string>(file)),
      line_(first_line) {}

  hocon_value run() {
    skip_space(true);
    const bool braces = peek() == '{';
    if (braces)
      ++at_;
    auto root = value_here(hocon_value::kind::object);
    read_members(root, braces ? '}' : '\0');
    skip_space(true);
    if (at_ != text_.size())
      fail("there is text after the closing brace of the file");
    return root;
  }

private:
  [[noreturn]] void fail(std::string text) const {
    throw hocon_mistake{line_, std::move(text)};
  }

  char peek(std::size_t ahead = 0) const {
    return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
  }

  bool starts(std::string_view with) const {
    return text_.substr(at_).starts_with(with);
  }

  char take() {
    const char c = text_[at_++];
    if (c == '\n')
      ++line_;
    return c;
  }

  hocon_value value_here(hocon_value::kind what) const {
    hocon_value made;
    made.what = what;
    made.file = file_;
    made.line = line_;
    return made;
  }

  /// Spaces and comments, and ends of lines if `lines`.
  /// @returns whether there was an end of a line
  bool skip_space(bool lines) {
    const auto before = line_;
    while (at_ != text_.size()) {
      const char c = peek();
      if (c == '#' || starts("//"))
        at_ = std::min(text_.find('\n', at_), text_.size());
      else if (c == ' ' || c == '\t' || c == '\r' || (lines && c == '\n'))
        take();
      else
        break;
    }
    return line_ != before;
  }

  /// @param end  the brace that closes them; zero: the end of the file.
  void read_members(hocon_value& into, char end) {
    for (;;) {
      skip_space(true);
      if (at_ == text_.size()) {
        if (end != '\0')
          fail("the brace of line " + std::to_string(into.line)
               + " is not closed");
        return;
      }
      if (peek() == end) {
        ++at_;
        return;
      }
      if (peek() == ',') {
        ++at_;
        continue;
      }
      read_member(into);
    }
  }

  void read_member(hocon_value& into) {
    const auto path = read_key();
    if (path.size() == 1 && path[0].starts_with("include ")) {
      auto file = value_here(hocon_value::kind::text);
      file.text = path[0].substr(path[0].find_first_not_of(' ', 7));
      if (!includer_)
        into.merge("include", std::move(file));
      else if (auto content = includer_(file.text, line_))
        for (auto& member : content->members)
          into.merge(std::move(member.key), std::move(member.value));
      return;
    }
    skip_space(false);
    bool adds = false;
    if (starts("+=")) {
      adds = true;
      at_ += 2;
    } else if (peek() == '=' || peek() == ':') {
      ++at_;
    } else if (peek() != '{') {
      fail(std::string{no_value});
    }
    auto value = read_value();
    if (adds) {
      auto list = value_here(hocon_value::kind::list);
      auto* before = &into;
      for (const auto& part : path)
        before = before == nullptr ? nullptr : before->edit(part);
      if (before != nullptr)
        list.items = std::move(before->items);
      list.items.push_back(std::move(value));
      value = std::move(list);
    }
    for (auto part = path.rbegin(); part + 1 != path.rend(); ++part) {
      auto outer = value_here(hocon_value::kind::object);
      outer.merge(*part, std::move(value));
      value = std::move(outer);
    }
    into.merge(path.front(), std::move(value));
  }

  /// `a.b."c.d"`; `include "file"` is one part.
  std::vector<std::string> read_key() {
    std::vector<std::string> path(1);
    bool ended = false; // by a space, behind which only a quote goes on
    for (;;) {
      const char c = peek();
      if (c == '"') {
        if (ended && path.size() == 1 && path[0] == "include")
          path[0] += ' ';
        path.back() += quoted();
      } else if (c == '.') {
        ++at_;
        path.emplace_back();
        if (path.size() > depth_max)
          fail("this key has too many parts");
      } else if (c == ' ' || c == '\t') {
        ++at_;
        ended = true;
        continue;
      } else if (c == '\0' || c == '+'
                 || delimiters.find(c) != delimiters.npos) {
        break;
      } else if (ended) {
        fail(std::string{no_value});
      } else {
        path.back() += c;
        ++at_;
      }
    }
    if (std::any_of(path.begin(), path.end(),
                    [](const auto& x) { return x.empty(); }))
      fail("a key or a part of it is missing here");
    return path;
  }

  hocon_value read_value() {
    if (++depth_ > depth_max)
      fail("more than " + std::to_string(depth_max)
           + " levels of braces and brackets are nested");
    skip_space(true);
    auto made = read_one();
    // `{ … } { … }` is one object.
    for (;;) {
      skip_space(false);
      if (made.what != hocon_value::kind::object || peek() != '{')
        break;
      for (auto& [key, value] : read_one().members)
        made.merge(std::move(key), std::move(value));
    }
    --depth_;
    return made;
  }

  hocon_value read_one() {
    if (peek() == '{') {
      auto made = value_here(hocon_value::kind::object);
      ++at_;
      read_members(made, '}');
      return made;
    }
    if (peek() == '[') {
      auto made = value_here(hocon_value::kind::list);
      ++at_;
      for (;;) {
        skip_space(true);
        if (at_ == text_.size())
          fail("the bracket of line " + std::to_string(made.line)
               + " is not closed");
        if (peek() == ']' || peek() == ',') {
          if (text_[at_++] == ']')
            return made;
          continue;
        }
        made.items.push_back(read_value());
      }
    }
    return read_text();
  }

  /// Texts with and without quotes, one behind the other, up to the line's end.
  hocon_value read_text() {
    auto made = value_here(hocon_value::kind::text);
    std::size_t kept = 0; // spaces behind it are none of the text's
    for (;;) {
      const char c = peek();
      if (c == '"') {
        made.quoted = true;
        made.text += quoted();
        kept = made.text.size();
      } else if (starts("${")) {
        const auto end = text_.find_first_of("}\n", at_);
        if (end == text_.npos || text_[end] == '\n')
          fail("a ${ has no closing brace");
        made.text += text_.substr(at_, end + 1 - at_);
        at_ = end + 1;
        kept = made.text.size();
      } else if (c == '\0' || starts("//")
                 || (c != ':' && c != '='
                     && delimiters.find(c) != delimiters.npos)) {
        break;
      } else {
        made.text += c;
        if (c != ' ' && c != '\t' && c != '\r')
          kept = made.text.size();
        ++at_;
      }
    }
    made.text.resize(kept);
    if (made.text.empty() && !made.quoted)
      fail("a value is missing here");
    return made;
  }

  std::string quoted() {
    if (starts(triple))
      return long_text();
    const auto begin = line_;
    ++at_;
    std::string made;
    while (peek() != '"') {
      if (at_ == text_.size() || peek() == '\n') {
        line_ = begin;
        fail("the quote is not closed in this line");
      }
      if (peek() == '\\') {
        ++at_;
        made += escaped();
      } else {
        made += take();
      }
    }
    ++at_;
    return made;
  }

  /// Between three quotes everything means itself. EMQX writes `"""~`, a line's
  /// end, the text, `~"""`.
  std::string long_text() {
    const auto end = text_.find(triple, at_ + triple.size());
    if (end == text_.npos)
      fail("the three quotes are not closed");
    auto inner = text_.substr(at_ + triple.size(), end - at_ - triple.size());
    line_ +=
      static_cast<std::size_t>(std::count(inner.begin(), inner.end(), '\n'));
    at_ = end + triple.size();
    if (!inner.starts_with("~\n"))
      return std::string{inner};
    inner.remove_prefix(2);
    if (inner.ends_with('~'))
      inner.remove_suffix(1);
    return without_indentation(inner);
  }

  std::string escaped() {
    constexpr std::string_view letters = "\"\\/bfnrt";
    constexpr std::string_view meant = "\"\\/\b\f\n\r\t";
    if (at_ == text_.size())
      fail("the file ends with a backslash");
    const char c = take();
    if (const auto found = letters.find(c); found != letters.npos)
      return {meant[found]};
    if (c != 'u')
      fail("a quoted text has an unknown escape sequence; write a backslash as "
           "\\\\");
    unsigned code = 0;
    const auto digits = text_.substr(at_, 4);
    if (std::from_chars(digits.begin(), digits.end(), code, 16).ptr
          - digits.begin()
        != 4)
      fail("\\u needs four hexadecimal digits");
    at_ += digits.size();
    return utf8_of(code);
  }

  static std::string utf8_of(unsigned code) {
    const auto byte = [](unsigned x) { return static_cast<char>(x); };
    if (code < 0x80)
      return {byte(code)};
    if (code < 0x800)
      return {byte(0xC0U | code >> 6U), byte(0x80U | (code & 0x3FU))};
    return {byte(0xE0U | code >> 12U), byte(0x80U | (code >> 6U & 0x3FU)),
            byte(0x80U | (code & 0x3FU))};
  }

  std::string_view text_;
  const hocon_includer& includer_;
  std::shared_ptr<const std::string> file_;
  std::size_t at_ = 0;
  std::size_t line_;
  std::size_t depth_ = 0;
};

void merge_hocon_into(hocon_value& before, hocon_value value) {
  using kind = hocon_value::kind;
  if (before.what == kind::list && value.is_indexed()) {
    const auto size = before.items.size();
    for (auto& member : value.members)
      if (const auto number = std::stoul(member.key); number <= size)
        merge_hocon_into(before.items[number - 1], std::move(member.value));
      else
        before.items.push_back(std::move(member.value));
  } else if (before.what == kind::object && value.what == kind::object) {
    for (auto& member : value.members)
      before.merge(std::move(member.key), std::move(member.value));
  } else {
    before = std::move(value);
  }
}

} // namespace

const hocon_value* hocon_value::find(std::string_view key) const {
  if (positions.size() != members.size()) {
    positions.clear();
    for (const auto& member : members)
      positions.emplace(member.key, positions.size());
  }
  const auto found = positions.find(key);
  if (found == positions.end())
    return nullptr;
  assert(members[found->second].key == key);
  return &members[found->second].value;
}

hocon_value* hocon_value::edit(std::string_view key) {
  return const_cast<hocon_value*>(find(key));
}

std::optional<hocon_value> hocon_value::take(std::string_view key) {
  auto* const found = edit(key);
  if (found == nullptr)
    return std::nullopt;
  auto taken = std::move(*found);
  std::erase_if(members, [key](const hocon_member& x) { return x.key == key; });
  return taken;
}

bool hocon_value::is_indexed() const {
  return !members.empty()
         && std::all_of(members.begin(), members.end(), [](const auto& x) {
              return !x.key.empty() && x.key.size() < 6 && x.key.front() != '0'
                     && x.key.find_first_not_of("0123456789") == x.key.npos;
            });
}

void hocon_value::merge(std::string key, hocon_value value) {
  if (auto* before = edit(key))
    return merge_hocon_into(*before, std::move(value));
  positions.emplace(key, members.size());
  members.push_back({std::move(key), std::move(value)});
}

std::variant<hocon_value, hocon_mistake>
parse_hocon(std::string_view text, const std::string& file,
            const hocon_includer& includer, std::size_t first_line) {
  try {
    return parser{text, file, includer, first_line}.run();
  } catch (hocon_mistake& mistake) {
    return std::move(mistake);
  }
}

} // namespace troupe::cli
