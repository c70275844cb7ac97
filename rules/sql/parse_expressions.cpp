#include "rules/sql/convert.hpp"
#include "rules/sql/functions/catalog.hpp"
#include "rules/sql/parser.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

constexpr std::pair<std::string_view, operation> comparisons[] = {
  {"=", operation::equal},
  {"!=", operation::not_equal},
  {"<>", operation::not_equal},
  {"<", operation::less},
  {"<=", operation::less_or_equal},
  {">", operation::greater},
  {">=", operation::greater_or_equal},
  {"=~", operation::topic_match},
  {"~=", operation::topic_match},
};

expression constant_at(std::size_t offset, value x) {
  return {.offset = offset, .constant = x};
}

} // namespace

expression parser::nested(expression (parser::*read)()) {
  check_nesting(++nesting_, tokens_.next().offset);
  auto result = (this->*read)();
  --nesting_;
  return result;
}

void parser::add_operand(expression& to, expression operand) const {
  to.height = std::max(to.height, operand.height + 1);
  check_nesting(to.height, to.offset);
  to.operands.push_back(std::move(operand));
}

expression parser::pair(operation does, std::size_t offset, expression left,
                        expression right) const {
  expression result{does, offset};
  add_operand(result, std::move(left));
  add_operand(result, std::move(right));
  return result;
}

expression parser::arithmetic(const token& sign, expression left,
                              expression right) const {
  auto result =
    pair(operation::call, sign.offset, std::move(left), std::move(right));
  result.name = sign.is("DIV") ? "div" : sign.is("MOD") ? "mod" : sign.text;
  result.callee = find_function(result.name);
  return result;
}

expression parser::read_expression() {
  auto first = nested(&parser::read_conjunction);
  if (!tokens_.next().is("OR"))
    return first;
  expression result{operation::logical_or, first.offset};
  add_operand(result, std::move(first));
  while (tokens_.take_if("OR"))
    add_operand(result, nested(&parser::read_conjunction));
  return result;
}

expression parser::read_conjunction() {
  auto first = read_negation();
  if (!tokens_.next().is("AND"))
    return first;
  expression result{operation::logical_and, first.offset};
  add_operand(result, std::move(first));
  while (tokens_.take_if("AND"))
    add_operand(result, read_negation());
  return result;
}

expression parser::read_negation() {
  if (!tokens_.next().is("NOT"))
    return read_comparison();
  expression result{operation::logical_not, tokens_.take().offset};
  add_operand(result, nested(&parser::read_negation));
  return result;
}

expression parser::read_comparison() {
  auto left = read_sum();
  if (tokens_.next().is("IN") || tokens_.next().is("NOT"))
    return read_membership(std::move(left));
  const auto offset = tokens_.next().offset;
  for (const auto& [symbol, does] : comparisons) {
    if (tokens_.take_if(symbol)) {
      auto result = pair(does, offset, std::move(left), read_sum());
      check_comparison(result);
      return result;
    }
  }
  return left;
}

expression parser::read_membership(expression subject) {
  constexpr std::string_view remedy = "write x IN ('a', 'b') or x NOT IN ('a', "
                                      "'b'); for an array, contains(x, array)";
  expression result{operation::in, tokens_.next().offset};
  if (tokens_.take_if("NOT"))
    result.does = operation::not_in;
  tokens_.expect("IN", remedy);
  tokens_.expect("(", remedy);
  add_operand(result, std::move(subject));
  read_operands(result);
  for (const auto& candidate : std::span{result.operands}.subspan(1))
    warn_of_double_quotes(candidate);
  return result;
}

expression parser::read_sum() {
  auto result = read_product();
  while (tokens_.next().is("+") || tokens_.next().is("-")) {
    const auto sign = tokens_.take();
    result = arithmetic(sign, std::move(result), read_product());
  }
  return result;
}

expression parser::read_product() {
  auto result = read_signed();
  const auto& next = tokens_.next();
  while (next.is("*") || next.is("/") || next.is("DIV") || next.is("MOD")) {
    const auto sign = tokens_.take();
    result = arithmetic(sign, std::move(result), read_signed());
  }
  return result;
}

expression parser::read_signed() {
  if (!tokens_.next().is("-") && !tokens_.next().is("+"))
    return read_path();
  const auto sign = tokens_.take();
  if (tokens_.next().kind == token_kind::number)
    return read_number(sign.text, sign.offset);
  expression result{.does = operation::call,
                    .offset = sign.offset,
                    .name = sign.text,
                    .callee = find_function(sign.text)};
  add_operand(result, nested(&parser::read_signed));
  return result;
}

expression parser::read_path() {
  auto result = read_primary();
  while (tokens_.next().is(".") || tokens_.next().is("[")) {
    const auto opening = tokens_.take();
    auto step = opening.is(".") ? read_key() : read_index();
    if (opening.is("[") && tokens_.take_if("..")) {
      result = pair(operation::slice, opening.offset, std::move(result),
                    std::move(step));
      add_operand(result, read_expression());
    } else if (result.does == operation::name && step.is_constant()) {
      result.steps.push_back(step.constant);
    } else {
      result = pair(operation::step, opening.offset, std::move(result),
                    std::move(step));
    }
    if (opening.is("["))
      tokens_.expect("]", "write an index as a[1] and a slice as a[1..3]");
  }
  if (!result.steps.empty() && tokens_.next().is("("))
    tokens_.refuse(result.offset,
                   "there are no functions of Erlang modules; use a built-in "
                   "function, whose name has no dot");
  return result;
}

expression parser::read_key() {
  if (tokens_.next().kind != token_kind::word && !tokens_.next().is_quoted())
    tokens_.refuse_next(
      "a key",
      "a key with special characters needs quotes, as in payload.'cash-box'");
  const auto key = tokens_.take();
  return constant_at(key.offset, value::text(key.text));
}

expression parser::read_index() {
  const auto start = tokens_.next().offset;
  auto index = read_expression();
  if (tokens_.source_since(start) == "-0")
    index.constant = value::null(); // behind the last item, see `path_view`
  return index;
}

expression parser::read_primary() {
  const auto next = tokens_.next();
  if (next.kind == token_kind::number)
    return read_number("", next.offset);
  if (next.kind == token_kind::text)
    return constant_at(next.offset, value::text(tokens_.take().text));
  if (tokens_.take_if("TRUE") || tokens_.take_if("FALSE"))
    return constant_at(next.offset, value::boolean(next.is("TRUE")));
  if (next.is("CASE"))
    return read_case();
  if (next.is("["))
    return read_list();
  if (!tokens_.take_if("("))
    return read_named();
  auto inner = read_expression();
  tokens_.expect(")", "close the parenthesis");
  return inner;
}

expression parser::read_named() {
  const auto name = tokens_.next();
  if (name.kind != token_kind::quoted_name
      && (name.kind != token_kind::word || name.is_reserved()))
    tokens_.refuse_next("a value",
                        "write a name, a number, a 'text' or a call here");
  tokens_.take();
  expression result{
    .does = operation::name, .offset = name.offset, .name = name.text};
  if (tokens_.take_if("(")) {
    result.does = operation::call;
    read_operands(result);
    resolve_call(result);
  }
  return result;
}

expression parser::read_case() {
  constexpr std::string_view remedy =
    "write CASE WHEN a > 1 THEN 'x' ELSE 'y' END";
  expression result{operation::searched_case, tokens_.take().offset};
  if (!tokens_.next().is("WHEN")) {
    result.does = operation::simple_case;
    add_operand(result, read_expression());
  }
  tokens_.expect("WHEN", remedy);
  do {
    add_operand(result, read_expression());
    if (result.does == operation::simple_case)
      warn_of_double_quotes(result.operands.back());
    tokens_.expect("THEN", remedy);
    add_operand(result, read_expression());
  } while (tokens_.take_if("WHEN"));
  add_operand(result,
              tokens_.take_if("ELSE") ? read_expression() : expression{});
  tokens_.expect("END", remedy);
  return result;
}

expression parser::read_list() {
  expression result{operation::list, tokens_.take().offset};
  if (tokens_.take_if("]"))
    return result;
  add_operand(result, read_expression());
  if (tokens_.take_if("..")) {
    result.does = operation::range;
    add_operand(result, read_expression());
    check_range(result);
  } else {
    while (tokens_.take_if(","))
      add_operand(result, read_expression());
  }
  tokens_.expect("]", "write an array as [1, 2] and a range as [1..9]");
  return result;
}

expression parser::read_number(std::string_view sign, std::size_t offset) {
  const auto number =
    parse_number(tokens_.keep(std::string{sign}.append(tokens_.take().text)));
  if (!number)
    tokens_.refuse(offset, "this number is out of range, or is long and begins "
                           "with 0; write it as text");
  return constant_at(offset, *number);
}

void parser::read_operands(expression& into) {
  if (tokens_.take_if(")"))
    return;
  do
    add_operand(into, read_expression());
  while (tokens_.take_if(","));
  tokens_.expect(")", "separate values by commas, and close the parenthesis");
}

} // namespace troupe::rules::sql
