#include "rules/sql/column_use.hpp"

#include "rules/sql/syntax_tree.hpp"

namespace troupe::rules::sql {

namespace {

bool is_equality_test(operation does) {
  return does == operation::equal || does == operation::not_equal
         || does == operation::in || does == operation::not_in
         || does == operation::simple_case;
}

/// Whether `parent` compares its operands at these two positions.
bool are_compared(const expression& parent, std::size_t column,
                  std::size_t other) {
  if (parent.does == operation::in || parent.does == operation::not_in)
    return column == 0;
  if (parent.does == operation::simple_case)
    return column == 0 && other % 2 == 1 && other + 1 < parent.operands.size();
  return parent.does >= operation::equal
         && parent.does <= operation::greater_or_equal;
}

} // namespace

void add_column_uses(const expression& root, std::vector<column_use>& to) {
  if (root.does == operation::name)
    to.push_back({root.name, !root.steps.empty()});
  const auto& operands = root.operands;
  for (std::size_t i = 0; i < operands.size(); ++i) {
    const auto place = to.size();
    add_column_uses(operands[i], to);
    if (root.does == operation::logical_not)
      for (auto k = place; k < to.size(); ++k)
        to[k].is_negated = true;
    if (operands[i].does != operation::name)
      continue;
    auto& use = to[place];
    use.tests_equality = is_equality_test(root.does);
    // Only the first two operands can be the subject of a comparison.
    for (std::size_t k = 0; i < 2 && k < operands.size(); ++k)
      if (operands[k].is_constant() && are_compared(root, i, k))
        use.constants.push_back(operands[k].constant);
  }
}

} // namespace troupe::rules::sql
