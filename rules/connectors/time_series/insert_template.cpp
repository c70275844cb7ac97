#include "rules/connectors/time_series/insert_template.hpp"

#include "base/ascii.hpp"
#include "base/utf8.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/time_series/line_template.hpp"

namespace troupe::rules::connectors {
namespace {

constexpr auto blank = " \t\r\n";

void demand(bool holds, const std::string& what) {
  if (!holds)
    throw bad_setting{"parameters.sql: must " + what};
}

/// Begins with white space.
std::string_view after_insert_into(std::string_view source) {
  source = source.substr(0, source.find_last_not_of("; \t\r\n") + 1);
  for (const std::string_view word : {"insert", "into"}) {
    source.remove_prefix(
      std::min(source.size(), source.find_first_not_of(blank)));
    demand(source.find_first_of(blank) == word.size()
             && base::lower_case(source).starts_with(word),
           "begin with INSERT INTO and a table");
    source.remove_prefix(word.size());
  }
  return source;
}

/// Where in a statement its reader is.
struct lexical_state {
  char quote = 0;
  bool just_opened = false; ///< the quote is the last that was read
  bool after_backslash = false;
  int depth = 0;

  void read(std::string_view text) {
    for (char before = 0; !text.empty(); text.remove_prefix(1)) {
      const char c = text.front();
      just_opened = false;
      if (quote != 0) {
        quote = c == quote && !after_backslash ? '\0' : quote;
        after_backslash = c == '\\' && !after_backslash;
      } else if (c == '\'' || c == '"' || c == '`') {
        quote = c;
        just_opened = c != '`' && before != c; // doubled, it stands for itself
      } else {
        demand(c != ';' && !text.starts_with("--") && !text.starts_with("/*"),
               "be one statement without comments");
        depth += int{c == '('} - int{c == ')'};
      }
      before = c;
    }
  }
};

bool closes(const sql::text_template::piece& next, char quote) {
  return !next.is_placeholder && next.text.starts_with(quote)
         && next.text[1] != quote;
}

void append_escaped(std::string& out, std::string_view text) {
  if (text.find('\0') != std::string_view::npos || !base::is_utf8(text))
    throw unfit_output{"a text for TDengine must be UTF-8 without U+0000"};
  append_backslashed(out, text, "\\'\"");
}

void append_name(std::string& out, std::string_view name, bool quoted) {
  const bool fits = quoted
                      ? name.find_first_of("`\\.") == std::string_view::npos
                          && !has_control(name) && base::is_utf8(name)
                      : is_word(name);
  if (!fits)
    throw unfit_output{cited(name) + " cannot be in a name"
                       + (quoted ? "" : " without backticks")};
  out += name;
}

} // namespace

insert_template::insert_template(std::string_view source)
  : pieces_{
      parse_template(after_insert_into(source), "parameters.sql").pieces()},
    places_(pieces_.size(), place::literal) {
  lexical_state state;
  for (std::size_t i = 0; i < pieces_.size(); ++i) {
    if (!pieces_[i].is_placeholder) {
      state.read(pieces_[i].text);
      continue;
    }
    demand(!state.after_backslash,
           "have no lone backslash before a placeholder");
    demand(i + 1 < pieces_.size(), "end with values in parentheses");
    places_[i] = place_of(i, state.quote, state.depth);
    if (std::exchange(state.just_opened, false)
        && closes(pieces_[i + 1], state.quote)) {
      places_[i] = place::whole_string;
      pieces_[i - 1].text.pop_back();
      pieces_[i + 1].text.erase(0, 1);
      state.quote = 0;
    }
  }
  demand(state.quote == 0 && state.depth == 0,
         "close its quotes and parentheses");
}

insert_template::place insert_template::place_of(std::size_t index, char quote,
                                                 int depth) const {
  if (quote != 0)
    return quote == '`' ? place::quoted_name : place::part_of_string;
  const auto& before = pieces_[index - 1];
  const auto& after = pieces_[index + 1];
  const bool is_joined =
    before.is_placeholder || after.is_placeholder || before.text.empty()
    || is_word({&before.text.back(), 1}) || is_word(after.text.substr(0, 1));
  return depth == 0 || is_joined ? place::name : place::value;
}

void insert_template::append(std::string& out, place where, sql::value x) {
  const auto text = sql::to_text(x);
  if (where == place::literal) {
    out += text;
  } else if (is_name(where)) {
    if (is_missing(x))
      throw unfit_output{"a part of a name is missing in the rule's output"};
    append_name(out, text, where == place::quoted_name);
  } else if (where == place::part_of_string) {
    append_escaped(out, text);
  } else if (is_missing(x)) {
    out += "NULL";
  } else if (where == place::value && (x.is_number() || x.is_boolean())) {
    out += out.ends_with('-') ? " " + text : text; // `--` begins a comment
  } else {
    append_escaped(out += '\'', text);
    out += '\'';
  }
}

std::string insert_template::render(sql::value output, sql::arena& memory,
                                    const position& at) const {
  std::string out;
  for (std::size_t i = 0; i < pieces_.size(); ++i) {
    auto found = pieces_[i].look_up(output, memory);
    if (found.is_undefined() && pieces_[i].text == unique_time_name)
      found = sql::value::integer(point_time_ns(at));
    append(out, places_[i], found);
  }
  return out;
}

bool insert_template::has_varying_names() const {
  return std::ranges::any_of(places_, is_name);
}

std::string insert_template::render_names(sql::value output,
                                          sql::arena& memory) const {
  std::string names;
  for (std::size_t i = 0; i < pieces_.size(); ++i)
    if (is_name(places_[i]))
      names += sql::to_text(pieces_[i].look_up(output, memory)) + '.';
  return names;
}

} // namespace troupe::rules::connectors
