#pragma once
// Enough of the SQL of databases to know where a placeholder stands.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::net::drivers {

enum class sql_dialect : std::uint8_t { postgresql, mysql };

/// A literal or a placeholder of a statement's template.
struct sql_piece {
  bool is_placeholder = false;
  std::string text{};    ///< the literal, or what stands between `${` and `}`
  std::size_t index = 0; ///< the caller's number for a placeholder
};

struct sql_token {
  enum class kind : std::uint8_t {
    word,
    quoted_name,
    parameter, ///< `${a}`, or a text with placeholders: `'${a}/${b}'`
    other,     ///< a text, or one sign
  };
  kind type = kind::other;
  bool after_space = false;        ///< or after a comment
  bool is_quoted = false;          ///< a parameter within single quotes
  std::string text{};              ///< as written; empty for a parameter
  std::vector<sql_piece> pieces{}; ///< of a parameter

  /// Whether it is this keyword or sign, in any case.
  bool is(const char* wanted) const;
  bool is_name() const {
    return type == kind::word || type == kind::quoted_name;
  }
};

/// Without comments, but for those that the server reads: `/*!…*/`, `/*+…*/`.
/// @param binds_double_quoted  `"${a}"` is a parameter too, and no mistake.
/// @throws std::invalid_argument  with the remedy.
std::vector<sql_token> sql_tokens_of(std::span<const sql_piece> source,
                                     sql_dialect dialect,
                                     bool binds_double_quoted = false);

/// The tokens as a statement, with `$1` or `?` for each parameter.
std::string sql_text_of(std::span<const sql_token> tokens, sql_dialect dialect,
                        std::size_t parameters_before = 0);

} // namespace troupe::net::drivers
