#include "rules/sql/convert.hpp"
#include "rules/sql/evaluator.hpp"

#include <algorithm>

namespace troupe::rules::sql {

value& evaluator::scope::bind(std::string_view name) {
  for (auto& alias : aliases)
    if (alias.key == name)
      return alias.value;
  aliases = {aliases.data(), aliases.size() + 1};
  aliases.back() = {name, {}};
  return aliases.back().value;
}

void evaluator::run(const syntax_tree& tree, std::vector<value>& outputs) {
  const auto selected = select(tree.fields, nullptr);
  if (tree.collection)
    run_foreach(tree, selected, outputs);
  else if (holds(tree.where, selected))
    emit(selected, outputs);
}

void evaluator::run_foreach(const syntax_tree& tree, const scope& selected,
                            std::vector<value>& outputs) {
  const auto items =
    opened(evaluate(tree.collection->source, selected), memory_);
  // To WHERE the name means the whole array.
  member current{tree.collection->name, items};
  const scope names{{&current, 1}, &selected};
  if (!holds(tree.where, names) || !items.is_array())
    return;
  for (const auto item : items.as_array()) {
    current.value = item;
    if (holds(tree.incase, names))
      emit(select(tree.do_fields, &names), outputs);
  }
}

evaluator::scope evaluator::select(const std::vector<field>& fields,
                                   const scope* outer) {
  const bool has_star = std::any_of(fields.begin(), fields.end(),
                                    [](const field& x) { return x.is_star; });
  const auto room = fields.size() + (has_star ? width_of_star(outer) : 0);
  scope selected{{memory_.allocate<member>(room), 0}, outer};
  for (const auto& each : fields) {
    limits_.spend(room);
    if (each.is_star)
      select_all(outer, selected);
    else
      select_field(each, selected);
  }
  return selected;
}

std::size_t evaluator::width_of_star(const scope* outer) const {
  return outer == nullptr ? input_.names().size()
                          : outer->aliases.size() + width_of_star(outer->outer);
}

void evaluator::select_all(const scope* outer, scope& into) {
  if (outer == nullptr) {
    for (const auto name : input_.names())
      into.bind(name) = column(name);
    return;
  }
  select_all(outer->outer, into);
  for (const auto& alias : outer->aliases)
    into.bind(alias.key) = alias.value;
}

void evaluator::select_field(const field& one, scope& into) {
  const auto result = evaluate(one.source, into);
  if (one.steps.empty()) {
    into.bind(one.name) = result;
    return;
  }
  const auto path = evaluate_all(one.steps, into);
  for (const auto step : path)
    if (!step.is_text() && !step.is_integer() && !step.is_null())
      fail("an index must be an integer, not " + describe(step));
  auto& target = into.bind(one.name);
  limits_.spend(target.size());
  target = put(target, path, result, memory_);
}

bool evaluator::holds(const std::optional<expression>& condition,
                      const scope& names) {
  return !condition || is_true(*condition, names);
}

void evaluator::emit(const scope& selected, std::vector<value>& outputs) {
  place_ = nullptr;
  if (outputs.size() == items_max)
    fail("FOREACH has more than " + std::to_string(items_max) + " outputs");
  const auto output = value::map(selected.aliases);
  output_bytes_ += limits_.weigh(output, memory_.limit() - output_bytes_);
  outputs.push_back(output);
}

} // namespace troupe::rules::sql
