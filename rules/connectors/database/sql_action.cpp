#include "rules/connectors/database/sql_action.hpp"

#include "rules/sql/json.hpp"

namespace troupe::rules::connectors {
namespace {

/// Both protocols count them in 16 bits.
constexpr std::size_t parameters_max = 65'535;

bool is_parameter(const sql_token& token) {
  return token.type == sql_token::kind::parameter;
}

bool has_any(std::span<const sql_token> in,
             std::initializer_list<const char*> words) {
  return std::find_first_of(in.begin(), in.end(), words.begin(), words.end(),
                            std::mem_fn(&sql_token::is))
         != in.end();
}

std::vector<sql_piece> pieces_of(const sql::text_template& source) {
  std::vector<sql_piece> pieces;
  pieces.reserve(source.pieces().size());
  for (const auto& one : source.pieces())
    pieces.push_back({one.is_placeholder, one.text, pieces.size()});
  return pieces;
}

sql::value value_of(const sql_token& parameter,
                    const sql::text_template& source, sql::value output,
                    sql::arena& memory) {
  std::string text;
  for (const auto& piece : parameter.pieces) {
    const auto found = piece.is_placeholder
                         ? source.pieces()[piece.index].look_up(output, memory)
                         : sql::value::text(piece.text);
    if (found.is_undefined() || found.is_null() || parameter.pieces.size() == 1)
      return found;
    sql::append_text(text, found);
  }
  return sql::make_text(memory, text);
}

/// A number gets the type that MySQL gives to the same digits in a statement.
/// @param text  `x` as text.
bound_as binding_for(sql::value x, std::string_view text) {
  constexpr std::size_t decimal_size_max = 65;
  constexpr std::size_t decimals_max = 30;
  if (x.is_integer() || x.is_boolean())
    return bound_as::integer;
  if (!x.is_number())
    return bound_as::text;
  if (text.find('e') != std::string_view::npos)
    return bound_as::floating;
  const auto point = std::min(text.find('.'), text.size());
  return text.size() <= decimal_size_max
             && text.size() - point <= decimals_max + 1
           ? bound_as::decimal
           : bound_as::text;
}

bool is_sign_of(const sql_token& token, std::string_view signs) {
  return token.type == sql_token::kind::other && token.text.size() == 1
         && signs.find(token.text.front()) != std::string_view::npos;
}

} // namespace

sql_action::sql_action(std::string_view source, sql_dialect dialect)
  : dialect_{dialect} {
  try {
    source_ = sql::text_template::parse(source);
    tokens_ = sql_tokens_of(pieces_of(source_), dialect);
  } catch (const std::invalid_argument& mistake) {
    throw bad_setting{std::string{"parameters.sql: "} + mistake.what()};
  }
  demand_one_statement();
  for (std::size_t i = 0; i < tokens_.size(); ++i)
    if (is_parameter(tokens_[i]))
      parameters_.push_back(i);
  if (parameters_.size() > parameters_max)
    throw bad_setting{"parameters.sql: has more than 65535 placeholders"};
  find_insert();
  is_always_text_.reserve(parameters_.size());
  for (const auto i : parameters_)
    is_always_text_.push_back(
      dialect == sql_dialect::mysql
      && (tokens_[i].is_quoted || is_compared_with_column(i)));
}

// MySQL compares a text column with a number as floats, so `WHERE name = 0`
// would match nearly every name. Text is right for columns of either type.
bool sql_action::is_compared_with_column(std::size_t index) const {
  constexpr std::string_view comparison = "=<>!";
  constexpr std::string_view arithmetic = "+-*/%&|^";
  const auto is_calculated = [&](std::size_t i) {
    return i < tokens_.size()
           && (is_sign_of(tokens_[i], arithmetic) || is_at(i, "DIV")
               || is_at(i, "MOD"));
  };
  if (is_calculated(index - 1) || is_calculated(index + 1))
    return false;
  // The first token is a keyword, at which the loops to the left end.
  auto left = index - 1;
  while (is_sign_of(tokens_[left], comparison))
    --left;
  if (left != index - 1)
    return tokens_[left].is_name();
  auto right = index + 1;
  while (right < tokens_.size() && is_sign_of(tokens_[right], comparison))
    ++right;
  if (right != index + 1)
    return right < tokens_.size() && tokens_[right].is_name();
  while (left > 1 && is_at(left, ","))
    left -= 2;
  return is_at(left, "(") && is_at(left - 1, "IN");
}

// Others could end the transaction that the cursor is written in.
void sql_action::demand_one_statement() {
  while (!tokens_.empty() && tokens_.back().is(";"))
    tokens_.pop_back();
  if (tokens_.empty() || has_any(tokens_, {";"})
      || !has_any(within({0, 1}), {"INSERT", "REPLACE", "UPDATE", "DELETE",
                                   "MERGE", "WITH", "SELECT", "CALL"}))
    throw bad_setting{
      "parameters.sql: must be one INSERT, REPLACE, UPDATE, DELETE, MERGE, "
      "WITH, SELECT or CALL; put several statements into a procedure"};
}

void sql_action::find_insert() {
  const std::size_t into = is_at(1, "IGNORE") ? 2 : 1;
  if (!(is_at(0, "INSERT") || is_at(0, "REPLACE")) || !is_at(into, "INTO"))
    return;
  auto end = into;
  do {
    end += 2;
    if (end > tokens_.size() || !tokens_[end - 1].is_name())
      return;
  } while (is_at(end, "."));
  table_ = {into + 1, end};
  columns_ = group_at(end);
  if (!is_at(columns_.end, "VALUES"))
    return;
  if (const auto row = group_at(columns_.end + 1); allows_more_rows(row))
    row_ = row;
}

bool sql_action::allows_more_rows(range row) const {
  // A subquery would not see the earlier rows of its statement.
  if (row.empty() || parameters_.empty() || parameters_.front() < row.begin
      || parameters_.back() >= row.end || has_any(tokens_, {"SELECT", "TABLE"}))
    return false;
  if (row.end == tokens_.size())
    return true;
  if (dialect_ == sql_dialect::mysql)
    return is_at(row.end, "ON") || is_at(row.end, "AS");
  // DO UPDATE fails if two rows of one statement have the same key.
  return is_at(row.end, "ON") && is_at(tokens_.size() - 2, "DO")
         && tokens_.back().is("NOTHING");
}

bool sql_action::is_at(std::size_t index, const char* wanted) const {
  return index < tokens_.size() && tokens_[index].is(wanted);
}

sql_action::range sql_action::group_at(std::size_t begin) const {
  int depth = 0;
  for (auto i = begin; is_at(begin, "(") && i < tokens_.size(); ++i) {
    if (is_at(i, "("))
      ++depth;
    else if (is_at(i, ")") && --depth == 0)
      return {begin, i + 1};
  }
  return {begin, begin};
}

sql_action::tokens sql_action::within(range part) const {
  return tokens{tokens_}.subspan(part.begin, part.end - part.begin);
}

void sql_action::render(const sql::value& output, sql::arena& memory,
                        record& to) const {
  const bool is_mysql = dialect_ == sql_dialect::mysql;
  to.parts.assign(parameters_.size() + (is_mysql ? 1 : 0), std::nullopt);
  if (is_mysql)
    to.parts.back().emplace(parameters_.size(),
                            static_cast<char>(bound_as::text));
  for (std::size_t i = 0; i < parameters_.size(); ++i) {
    const auto x = value_of(tokens_[parameters_[i]], source_, output, memory);
    if (x.is_undefined() || x.is_null())
      continue;
    if (is_mysql && x.is_boolean()) // its BOOLEAN is a number
      to.parts[i] = x.as_boolean() ? "1" : "0";
    else
      to.parts[i] = sql::to_text(x);
    if (is_mysql && !is_always_text_[i])
      (*to.parts.back())[i] = static_cast<char>(binding_for(x, *to.parts[i]));
  }
}

std::size_t sql_action::rows_max() const {
  return row_.empty() ? 1 : parameters_max / parameters_.size();
}

std::string sql_action::text_of(range part,
                                std::size_t parameters_before) const {
  return sql_text_of(within(part), dialect_, parameters_before);
}

std::string sql_action::text(std::size_t rows) const {
  if (rows == 1)
    return text_of({0, tokens_.size()});
  auto out = text_of({0, row_.end});
  for (std::size_t i = 1; i < rows; ++i)
    out += ',' + text_of(row_, i * parameters_.size());
  if (row_.end < tokens_.size())
    out += ' ' + text_of({row_.end, tokens_.size()});
  return out;
}

std::vector<std::string> sql_action::table_path() const {
  std::vector<std::string> path;
  for (const auto& token : within(table_)) {
    if (token.type == sql_token::kind::word)
      path.push_back(token.text);
    else if (token.type == sql_token::kind::quoted_name)
      path.push_back(token.text.substr(1, token.text.size() - 2));
  }
  return path;
}

std::string sql_action::copy_target() const {
  // Of a list with one token for each parameter, commas and parentheses.
  const auto size = 2 * parameters_.size() + 1;
  if (row_.end != tokens_.size() || within(row_).size() != size
      || within(columns_).size() != size)
    return {};
  for (std::size_t i = 2; i + 1 < size; i += 2)
    if (!is_at(row_.begin + i, ",") || !is_at(columns_.begin + i, ","))
      return {};
  return text_of({table_.begin, columns_.end});
}

} // namespace troupe::rules::connectors
