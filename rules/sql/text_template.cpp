#include "rules/sql/text_template.hpp"

#include "rules/sql/json.hpp"
#include "rules/sql/path.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::rules::sql {

namespace {

/// Reads one placeholder.
class placeholder_reader {
public:
  /// @param start  the offset behind `${`.
  placeholder_reader(std::string_view source, std::size_t start)
    : source_{source},
      at_{start} {}

  text_template::piece read() {
    const auto start = at_;
    text_template::piece result;
    result.is_placeholder = true;
    skip_spaces();
    const bool from_root = take('.');
    if (!from_root || (next() != '}' && next() != '[' && next() != ' '))
      result.path.emplace_back(read_key());
    while (next() == '.' || next() == '[') {
      if (result.path.size() == depth_max)
        refuse("this path has too many steps; shorten it");
      if (source_[at_++] == '.')
        result.path.emplace_back(read_key());
      else
        result.path.emplace_back(read_index());
    }
    skip_spaces();
    if (next() != '}')
      refuse("expected } here; a placeholder holds one path, as in "
             "${payload.temp}, and ${$} is a dollar sign");
    result.text = source_.substr(start, at_ - start);
    return result;
  }

private:
  char next() const { return at_ < source_.size() ? source_[at_] : '\0'; }

  bool take(char wanted) {
    if (next() != wanted)
      return false;
    ++at_;
    return true;
  }

  void skip_spaces() {
    while (next() == ' ')
      ++at_;
  }

  std::string read_until(std::string_view ends) {
    const auto start = at_;
    at_ = std::min(source_.find_first_of(ends, at_), source_.size());
    return std::string{source_.substr(start, at_ - start)};
  }

  std::string read_key() {
    const char quote = next();
    if (take('\'') || take('"')) {
      auto key = read_until({&quote, 1});
      if (!take(quote))
        refuse("a quote is not closed; add the second");
      return key;
    }
    auto key = read_until(".[]{}(),'\" \t\r\n");
    if (key.empty())
      refuse("expected a name here, as in ${payload.temp}; ${.} is the whole "
             "output");
    return key;
  }

  std::int64_t read_index() {
    std::int64_t index = 0;
    const auto read = std::from_chars(source_.data() + at_,
                                      source_.data() + source_.size(), index);
    at_ = read.ptr - source_.data();
    if (index == 0 || !take(']'))
      refuse("expected an index here: [1] is the first item, [-1] the last");
    return index;
  }

  [[noreturn]] void refuse(std::string_view message) const {
    throw syntax_error{source_, at_, message};
  }

  std::string_view source_;
  std::size_t at_;
};

void add_literal(std::vector<text_template::piece>& pieces,
                 std::string_view text) {
  if (text.empty())
    return;
  if (pieces.empty() || pieces.back().is_placeholder)
    pieces.emplace_back();
  pieces.back().text += text;
}

value as_value(const text_template::piece::step& step) {
  const auto* key = std::get_if<std::string>(&step);
  return key != nullptr ? value::text(*key)
                        : value::integer(std::get<std::int64_t>(step));
}

/// Whether the first text on `path` is a malformed JSON object.
bool leads_into_malformed_json(value at, path_view path, arena& memory) {
  for (; !path.empty() && !at.is_text(); path = path.subspan(1))
    at = follow(at, path.first(1), memory);
  if (path.empty())
    return false;
  const auto text = at.as_text();
  const auto first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && text[first] == '{'
         && !follow_in_json(text, path, memory);
}

} // namespace

value text_template::piece::look_up(value output, arena& memory) const {
  if (!is_placeholder)
    return value::text(text);
  array_builder steps{memory, path.size()};
  for (const auto& each : path)
    steps.add(as_value(each));
  const auto way = steps.finish().as_array();
  const auto found = follow(output, way, memory);
  if (found.is_undefined() && leads_into_malformed_json(output, way, memory))
    throw malformed_json{"${" + text
                         + "} reads a text that is not JSON in UTF-8, is "
                           "nested too deeply, or has a number beyond 1.8e308"};
  return found;
}

text_template text_template::parse(std::string_view source) {
  text_template result;
  result.source_ = source;
  for (std::size_t at = 0;;) {
    const auto opening = source.find("${", at);
    add_literal(result.pieces_, source.substr(at, opening - at));
    if (opening == std::string_view::npos)
      return result;
    auto placeholder = placeholder_reader{source, opening + 2}.read();
    at = opening + 2 + placeholder.text.size() + 1;
    if (placeholder.text == "$")
      add_literal(result.pieces_, "$");
    else
      result.pieces_.push_back(std::move(placeholder));
  }
}

bool text_template::is_constant() const noexcept {
  return std::none_of(pieces_.begin(), pieces_.end(),
                      [](const piece& x) { return x.is_placeholder; });
}

void text_template::append_to(std::string& out, value output,
                              arena& memory) const {
  const auto start = out.size();
  for (const auto& each : pieces_) {
    append_text(out, each.look_up(output, memory));
    if (out.size() - start > memory.limit()) {
      out.resize(start);
      throw arena_full{memory.limit()};
    }
  }
}

std::string text_template::render(value output, arena& memory) const {
  std::string out;
  append_to(out, output, memory);
  return out;
}

} // namespace troupe::rules::sql
