#include "rules/sql/convert.hpp"
#include "rules/sql/evaluator.hpp"
#include "rules/sql/functions/call.hpp"
#include "rules/sql/json.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

/// Picking a few fields out of JSON is cheaper than making values of it all,
/// until the text has been gone through for this many bytes.
constexpr std::size_t bytes_before_parsing_all = std::size_t{32} << 10;

/// A path into large input may meet JSON inside text, of any size.
constexpr std::size_t work_of_a_path = 256;

void check_ends(value first, value last) {
  if (!first.is_integer() || !last.is_integer())
    fail("the ends of a range must be integers, not " + describe(first)
         + " and " + describe(last));
}

value slice_of(value array, value first, value last) {
  check_ends(first, last);
  if (!array.is_array())
    fail("a slice needs an array, not " + describe(array));
  const auto size = std::ssize(array.as_array());
  const auto from_start = [&](value index) {
    return index.as_integer() + (index.as_integer() < 0 ? size + 1 : 0);
  };
  const auto begin =
    std::clamp<std::int64_t>(from_start(first), 1, size + 1) - 1;
  const auto end = std::clamp<std::int64_t>(from_start(last), begin, size);
  return value::array(array.as_array().subspan(begin, end - begin));
}

bool satisfies(operation comparison, std::partial_ordering order) {
  switch (comparison) {
  case operation::equal:
    return std::is_eq(order);
  case operation::less:
    return std::is_lt(order);
  case operation::less_or_equal:
    return std::is_lteq(order);
  case operation::greater:
    return std::is_gt(order);
  case operation::greater_or_equal:
    return std::is_gteq(order);
  default:
    return !std::is_eq(order);
  }
}

} // namespace

value evaluator::evaluate_operation(const expression& x, const scope& names) {
  switch (x.does) {
  case operation::call:
    return call_function(x, names);
  case operation::list:
    return value::array(operands_of(x, names));
  case operation::step: {
    const auto parts = operands_of(x, names);
    return walk(parts[0], parts.subspan(1));
  }
  case operation::slice: {
    const auto parts = operands_of(x, names);
    return slice_of(opened(parts[0], memory_), parts[1], parts[2]);
  }
  case operation::range: {
    const auto ends = operands_of(x, names);
    if (!x.operands[0].is_constant() || !x.operands[1].is_constant())
      limits_.blame_message();
    return make_range(ends[0], ends[1]);
  }
  case operation::searched_case:
  case operation::simple_case:
    return choose_case(x, names);
  default:
    return value::boolean(is_true(x, names));
  }
}

bool evaluator::is_true(const expression& x, const scope& names) {
  const auto operand_is_true = [&](const expression& operand) {
    return is_true(operand, names);
  };
  switch (x.does) {
  case operation::equal:
  case operation::not_equal:
  case operation::less:
  case operation::less_or_equal:
  case operation::greater:
  case operation::greater_or_equal:
  case operation::topic_match:
    return compare(x, names);
  case operation::in:
  case operation::not_in:
    return test_membership(x, names);
  case operation::logical_and:
    return std::all_of(x.operands.begin(), x.operands.end(), operand_is_true);
  case operation::logical_or:
    return std::any_of(x.operands.begin(), x.operands.end(), operand_is_true);
  case operation::logical_not: {
    const auto operand = evaluate(x.operands[0], names);
    return operand.is_boolean() && !operand.as_boolean();
  }
  default: {
    const auto result = evaluate(x, names);
    return result.is_boolean() && result.as_boolean();
  }
  }
}

std::span<const value>
evaluator::evaluate_all(const std::vector<expression>& list,
                        const scope& names) {
  array_builder results{memory_, list.size()};
  for (const auto& each : list)
    results.add(evaluate(each, names));
  return results.finish().as_array();
}

std::span<const value> evaluator::operands_of(const expression& x,
                                              const scope& names) {
  const auto results = evaluate_all(x.operands, names);
  place_ = &x;
  for (const auto each : results)
    limits_.spend(each.size());
  return results;
}

value evaluator::column(std::string_view name) {
  const bool is_payload = name == "payload";
  if (is_payload && !payload_.is_undefined())
    return payload_;
  value result;
  try {
    result = input_.get(name, memory_);
  } catch (const arena_full&) {
    limits_.blame_message();
    throw;
  }
  const bool has_parts = result.is_map() || result.is_array();
  limits_.note_input(has_parts ? limits_.weigh(result, memory_.limit())
                               : result.size());
  if (is_payload)
    payload_ = result;
  return result;
}

value evaluator::look_up(const expression& x, const scope& names) {
  place_ = &x;
  bool is_decoded = false;
  for (const auto* each = &names; each != nullptr; each = each->outer) {
    for (const auto& alias : each->aliases) {
      if (alias.key != x.name)
        continue;
      if (x.steps.empty())
        return alias.value;
      // `SELECT payload.a, payload.b` makes an alias that lacks b.
      if (const auto found = walk(alias.value, x.steps); !found.is_undefined())
        return found;
      is_decoded = is_decoded || !alias.value.is_text();
    }
  }
  const auto start = column(x.name);
  if (x.steps.empty())
    return start;
  if (x.name != "payload" || !start.is_text())
    return walk(start, x.steps);
  const auto found = walk_payload(x.steps);
  if (!found && !is_decoded)
    fail("the payload is not JSON in UTF-8, is nested too deeply, or has a "
         "number beyond 1.8e308");
  return found.value_or(value{});
}

value evaluator::walk(value start, path_view path) {
  limits_.spend(work_of_a_path + start.size());
  return follow(start, path, memory_);
}

std::optional<value> evaluator::walk_payload(path_view path) {
  if (payload_bytes_walked_ > bytes_before_parsing_all && !parsed_payload_)
    parsed_payload_ = parse_json(payload_.as_text(), memory_).value_or(value{});
  if (parsed_payload_ && !parsed_payload_->is_undefined())
    return walk(*parsed_payload_, path);
  payload_bytes_walked_ += payload_.size();
  limits_.spend(payload_.size());
  return follow_in_json(payload_.as_text(), path, memory_);
}

value evaluator::call_function(const expression& x, const scope& names) {
  const auto arguments = operands_of(x, names);
  for (std::size_t i = 0; i < arguments.size(); ++i)
    if (!x.operands[i].is_constant())
      x.callee->check_choice(i, arguments[i]);
  const auto result = x.callee->run(call{*this, x, arguments});
  limits_.spend(result.size());
  return result;
}

value evaluator::make_range(value first, value last) {
  check_ends(first, last);
  if (last.as_integer() < first.as_integer())
    return value::array({});
  const auto distance = static_cast<std::uint64_t>(last.as_integer())
                        - static_cast<std::uint64_t>(first.as_integer());
  if (distance >= items_max)
    fail("a range has at most " + std::to_string(items_max) + " items");
  array_builder items{memory_, distance + 1};
  for (std::int64_t i = 0; i <= static_cast<std::int64_t>(distance); ++i)
    items.add(value::integer(first.as_integer() + i));
  return items.finish();
}

bool evaluator::compare(const expression& x, const scope& names) {
  const auto left = evaluate(x.operands[0], names);
  const auto right = evaluate(x.operands[1], names);
  place_ = &x;
  limits_.spend(left.size() + right.size());
  if (left.is_undefined() || right.is_undefined())
    return x.does == operation::equal && left.kind() == right.kind();
  if (x.does == operation::topic_match)
    return topic_matches(left, right);
  return satisfies(x.does, order_loosely(left, right, limits_));
}

bool evaluator::test_membership(const expression& x, const scope& names) {
  const auto subject = evaluate(x.operands[0], names);
  for (const auto& candidate : std::span{x.operands}.subspan(1))
    if (identical(subject, evaluate(candidate, names), limits_))
      return x.does == operation::in;
  return x.does == operation::not_in && !subject.is_undefined();
}

value evaluator::choose_case(const expression& x, const scope& names) {
  const bool has_subject = x.does == operation::simple_case;
  const auto subject = has_subject ? evaluate(x.operands[0], names) : value{};
  for (std::size_t i = has_subject ? 1 : 0; i + 1 < x.operands.size(); i += 2) {
    const auto& when = x.operands[i];
    if (has_subject ? identical(subject, evaluate(when, names), limits_)
                    : is_true(when, names))
      return evaluate(x.operands[i + 1], names);
  }
  return evaluate(x.operands.back(), names);
}

} // namespace troupe::rules::sql
