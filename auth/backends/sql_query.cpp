#include "auth/backends/sql_query.hpp"

#include "net/drivers/settings.hpp"

namespace troupe::auth::backends {
namespace {

std::vector<net::drivers::sql_token>
statement_tokens(const request_template& source,
                 net::drivers::sql_dialect dialect) {
  std::vector<net::drivers::sql_piece> pieces;
  pieces.reserve(source.parts().size());
  for (const auto& part : source.parts())
    pieces.push_back({part.placeholder.has_value(),
                      part.placeholder ? std::string{"..."} : part.text,
                      pieces.size()});
  std::vector<net::drivers::sql_token> tokens;
  try {
    tokens = net::drivers::sql_tokens_of(pieces, dialect, true);
  } catch (const std::invalid_argument& mistake) {
    throw net::drivers::bad_setting{std::string{"query: "} + mistake.what()};
  }
  const auto is_end = [](const net::drivers::sql_token& token) {
    return token.is(";");
  };
  while (!tokens.empty() && is_end(tokens.back()))
    tokens.pop_back();
  if (tokens.empty() || std::any_of(tokens.begin(), tokens.end(), is_end))
    throw net::drivers::bad_setting{
      "query: must be one statement, such as a SELECT"};
  return tokens;
}

/// Whether a NOT may apply to the token at `index`: one stands before it, and
/// is not that of `IS NOT`.
bool is_negated(const std::vector<net::drivers::sql_token>& tokens,
                std::size_t index) {
  for (std::size_t i = 1; i < index; ++i)
    if (tokens[i].is("NOT") && !tokens[i - 1].is("IS"))
      return true;
  return false;
}

void append_like_escaped(std::string& pattern, std::string_view text) {
  for (const char c : text) {
    if (c == '%' || c == '_' || c == '\\')
      pattern += '\\';
    pattern += c;
  }
}

} // namespace

sql_query::sql_query(std::string_view source, net::drivers::sql_dialect dialect,
                     template_scope scope)
  : source_{source, scope, "query"} {
  const auto tokens = statement_tokens(source_, dialect);
  text_ = net::drivers::sql_text_of(tokens, dialect);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].type != net::drivers::sql_token::kind::parameter)
      continue;
    const bool is_pattern =
      i > 0 && (tokens[i - 1].is("LIKE") || tokens[i - 1].is("ILIKE"));
    if (is_pattern && i + 1 < tokens.size() && tokens[i + 1].is("ESCAPE"))
      throw net::drivers::bad_setting{
        "query: remove ESCAPE, because a placeholder after LIKE is escaped "
        "with backslashes"};
    const bool is_compared =
      i > 1 && tokens[i - 1].is("=") && tokens[i - 2].is_name();
    parameters_.push_back(
      {tokens[i].pieces, is_pattern, is_compared && !is_negated(tokens, i)});
  }
}

std::vector<std::string> sql_query::values(const client_values& client) const {
  std::vector<std::string> all(parameters_.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    for (const auto& piece : parameters_[i].pieces) {
      const auto value =
        piece.is_placeholder
          ? source_.parts()[piece.index].placeholder->value(client)
          : piece.text;
      if (piece.is_placeholder && parameters_[i].is_pattern)
        append_like_escaped(all[i], value);
      else
        all[i] += value;
    }
  }
  return all;
}

} // namespace troupe::auth::backends
