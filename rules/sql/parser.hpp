// From the source of a statement to its tree, by recursive descent.
#pragma once

#include "rules/sql/lexer.hpp"
#include "rules/sql/syntax_tree.hpp"

namespace troupe::rules::sql {

inline constexpr std::size_t source_max = std::size_t{64} << 10;

/// Fills a tree that has its source. All of it throws `syntax_error`.
class parser {
public:
  explicit parser(syntax_tree& tree)
    : tree_{tree},
      tokens_{tree.source, tree.texts} {}

  void read_statement();
  /// Reads a statement that will not be evaluated.
  void read_outline() {
    prepares_calls_ = false;
    read_statement();
  }
  void read_condition();
  void read_check();

private:
  // parse_clauses.cpp
  void read_foreach();
  void read_from();
  std::vector<field> read_fields();
  field read_field();
  void read_alias(field& into);

  // parse_expressions.cpp, from the loosest binding to the tightest
  expression read_expression();
  expression read_conjunction();
  expression read_negation();
  expression read_comparison();
  expression read_membership(expression subject);
  expression read_sum();
  expression read_product();
  expression read_signed();
  expression read_path();
  expression read_primary();
  expression read_named();
  expression read_case();
  expression read_list();
  expression read_number(std::string_view sign, std::size_t offset);
  expression read_key();
  expression read_index();
  /// Up to and with the closing parenthesis.
  void read_operands(expression& into);
  /// `read`, one level deeper: all recursion goes through here.
  expression nested(expression (parser::*read)());
  void add_operand(expression& to, expression operand) const;
  expression pair(operation does, std::size_t offset, expression left,
                  expression right) const;
  expression arithmetic(const token& sign, expression left,
                        expression right) const;

  // parse_checks.cpp
  void check_nesting(std::size_t levels, std::size_t offset) const;
  void resolve_call(expression& site);
  void refuse_in_check(const expression& site, bool has_fixed_names) const;
  void prepare_call(expression& site);
  void check_range(const expression& range) const;
  void check_comparison(const expression& comparison);
  void warn_of_double_quotes(const expression& operand);
  void warn(std::size_t offset, std::string_view message);

  syntax_tree& tree_;
  lexer tokens_;
  std::size_t nesting_ = 0;
  std::size_t compiled_ = 0; ///< regular expressions and programs of jq
  bool prepares_calls_ = true;
  bool allows_jq_ = true;
  bool is_check_ = false; ///< see `statement::parse_check`
};

} // namespace troupe::rules::sql
