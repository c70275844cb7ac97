// One statement over one message.
#pragma once

#include "rules/sql/budget.hpp"
#include "rules/sql/path.hpp"
#include "rules/sql/statement.hpp"
#include "rules/sql/syntax_tree.hpp"

namespace troupe::rules::sql {

class evaluator {
public:
  evaluator(const columns& input, context& world, arena& memory) noexcept
    : input_{input},
      world_{world},
      memory_{memory},
      limits_{world} {}

  /// Appends the outputs.
  /// @throws evaluation_failure, bound_reached, arena_full
  void run(const syntax_tree& tree, std::vector<value>& outputs);

  /// After an exception: what was being evaluated, or nullptr.
  const expression* place() const noexcept { return place_; }

  // For functions.
  value column(std::string_view name);
  context& world() const noexcept { return world_; }
  arena& memory() const noexcept { return memory_; }
  budget& limits() noexcept { return limits_; }

private:
  /// Aliases, which hide those of outer scopes, which hide the columns.
  struct scope {
    std::span<member> aliases;
    const scope* outer = nullptr;

    /// Adds the alias if it is new: requires room behind `aliases`.
    value& bind(std::string_view name);
  };

  value evaluate(const expression& x, const scope& names) {
    limits_.spend(0);
    if (x.is_constant())
      return x.constant;
    return x.does == operation::name ? look_up(x, names)
                                     : evaluate_operation(x, names);
  }

  // evaluate_clauses.cpp
  void run_foreach(const syntax_tree& tree, const scope& selected,
                   std::vector<value>& outputs);
  scope select(const std::vector<field>& fields, const scope* outer);
  std::size_t width_of_star(const scope* outer) const;
  void select_all(const scope* outer, scope& into);
  void select_field(const field& one, scope& into);
  bool holds(const std::optional<expression>& condition, const scope& names);
  void emit(const scope& selected, std::vector<value>& outputs);

  // evaluate_expressions.cpp
  value evaluate_operation(const expression& x, const scope& names);
  std::span<const value> evaluate_all(const std::vector<expression>& list,
                                      const scope& names);
  /// The operands of `x`, which then is the place.
  std::span<const value> operands_of(const expression& x, const scope& names);
  bool is_true(const expression& x, const scope& names);
  value look_up(const expression& x, const scope& names);
  value walk(value start, path_view path);
  /// std::nullopt if the payload is no JSON.
  std::optional<value> walk_payload(path_view path);
  value call_function(const expression& x, const scope& names);
  value make_range(value first, value last);
  bool compare(const expression& x, const scope& names);
  bool test_membership(const expression& x, const scope& names);
  value choose_case(const expression& x, const scope& names);

  const columns& input_;
  context& world_;
  arena& memory_;
  budget limits_;
  const expression* place_ = nullptr;
  std::size_t output_bytes_ = 0;
  value payload_; ///< the column, once it was read
  std::size_t payload_bytes_walked_ = 0;
  std::optional<value> parsed_payload_; ///< undefined if that failed
};

} // namespace troupe::rules::sql
