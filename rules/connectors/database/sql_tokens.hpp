#pragma once
// Enough of the SQL of databases to know where a placeholder stands.

#include "rules/sql/text_template.hpp"

namespace troupe::rules::connectors {

enum class sql_dialect : std::uint8_t { postgresql, mysql };

struct sql_token {
  enum class kind : std::uint8_t {
    word,
    quoted_name,
    parameter, ///< `${a}`, or a text with placeholders: `'${a}/${b}'`
    other,     ///< a text, or one sign
  };
  kind type = kind::other;
  bool after_space = false; ///< or after a comment
  bool is_quoted = false;   ///< a parameter within single quotes
  std::string text{};       ///< as written; empty for a parameter
  std::vector<sql::text_template::piece> pieces{}; ///< of a parameter

  /// Whether it is this keyword or sign, in any case.
  bool is(const char* wanted) const;
  bool is_name() const {
    return type == kind::word || type == kind::quoted_name;
  }
};

/// Without comments, but for those that the server reads: `/*!…*/`, `/*+…*/`.
/// @throws std::invalid_argument  with the remedy.
std::vector<sql_token> sql_tokens_of(std::string_view source,
                                     sql_dialect dialect);

} // namespace troupe::rules::connectors
