// Arithmetic. Integers stay integers, and fail rather than wrap.

#include "rules/sql/functions/call.hpp"

#include <cmath>

namespace troupe::rules::sql {

namespace {

/// Also true of big integers, which `call::integer` then refuses: as floats
/// they would be rounded without a word.
bool are_integers(const call& in) {
  const auto is_whole = [](value x) {
    return x.is_integer() || x.is_big_integer();
  };
  return is_whole(in[0]) && is_whole(in[1]);
}

value negated_long_number(const call& in) {
  const auto digits = in[0].as_text();
  const auto negative = digits.starts_with('-')
                          ? digits.substr(1)
                          : in.memory().copy(std::string{"-"}.append(digits));
  return in[0].is_floating() ? value::long_decimal(negative)
                             : to_number(value::text(negative));
}

value negated(const call& in) {
  if (in[0].is_long_number())
    return negated_long_number(in);
  if (!in[0].is_integer())
    return value::floating(-in.number(0));
  if (in.integer(0) == INT64_MIN)
    fail_overflow();
  return value::integer(-in.integer(0));
}

value plus(const call& in) {
  if (in.size() == 1)
    return in[0].is_number() ? in[0] : finite(in.number(0));
  if (in[0].is_text() || in[1].is_text())
    return in.result(std::string{in.str(in[0])}.append(in.str(in[1])));
  if (!are_integers(in))
    return finite(in.number(0) + in.number(1));
  std::int64_t sum = 0;
  if (__builtin_add_overflow(in.integer(0), in.integer(1), &sum))
    fail_overflow();
  return value::integer(sum);
}

value minus(const call& in) {
  if (in.size() == 1)
    return negated(in);
  if (!are_integers(in))
    return finite(in.number(0) - in.number(1));
  std::int64_t difference = 0;
  if (__builtin_sub_overflow(in.integer(0), in.integer(1), &difference))
    fail_overflow();
  return value::integer(difference);
}

value times(const call& in) {
  if (!are_integers(in))
    return finite(in.number(0) * in.number(1));
  std::int64_t product = 0;
  if (__builtin_mul_overflow(in.integer(0), in.integer(1), &product))
    fail_overflow();
  return value::integer(product);
}

template <class T>
T as_divisor(T x) {
  if (x == 0)
    fail("division by zero");
  return x;
}

// The smallest integer divided by -1 traps, in both of these.

value integer_quotient(const call& in) {
  const auto dividend = in.integer(0);
  const auto divisor = as_divisor(in.integer(1));
  return divisor == -1 ? negated(in) : value::integer(dividend / divisor);
}

value integer_remainder(const call& in) {
  const auto dividend = in.integer(0);
  const auto divisor = as_divisor(in.integer(1));
  return value::integer(divisor == -1 ? 0 : dividend % divisor);
}

template <double (*Function)(double)>
value real(const call& in) {
  return finite(Function(in.number(0)));
}

template <double (*Function)(double, double)>
value real_of_two(const call& in) {
  return finite(Function(in.number(0), in.number(1)));
}

template <double (*Round)(double)>
value rounded(const call& in) {
  return in[0].is_integer() || in[0].is_big_integer()
           ? in[0]
           : whole(Round(in.number(0)));
}

value quotient(const call& in) {
  return finite(in.number(0) / as_divisor(in.number(1)));
}

value absolute(const call& in) {
  return std::signbit(in.number(0)) ? negated(in) : in[0];
}

value are_equal(const call& in) {
  return value::boolean(std::is_eq(order(in[0], in[1], in.limits())));
}

constexpr function math_table[] = {
  {"+", 1, 2, plus},
  {"-", 1, 2, minus},
  {"*", 2, 2, times},
  {"/", 2, 2, quotient},
  {"div", 2, 2, integer_quotient},
  {"mod", 2, 2, integer_remainder},
  {"eq", 2, 2, are_equal},
  {"abs", 1, 1, absolute},
  {"ceil", 1, 1, rounded<::ceil>},
  {"floor", 1, 1, rounded<::floor>},
  {"round", 1, 1, rounded<::round>},
  {"fmod", 2, 2, real_of_two<::fmod>},
  {"power", 2, 2, real_of_two<::pow>},
  {"acos", 1, 1, real<::acos>},
  {"acosh", 1, 1, real<::acosh>},
  {"asin", 1, 1, real<::asin>},
  {"asinh", 1, 1, real<::asinh>},
  {"atan", 1, 1, real<::atan>},
  {"atanh", 1, 1, real<::atanh>},
  {"cos", 1, 1, real<::cos>},
  {"cosh", 1, 1, real<::cosh>},
  {"exp", 1, 1, real<::exp>},
  {"log", 1, 1, real<::log>},
  {"log10", 1, 1, real<::log10>},
  {"log2", 1, 1, real<::log2>},
  {"sin", 1, 1, real<::sin>},
  {"sinh", 1, 1, real<::sinh>},
  {"sqrt", 1, 1, real<::sqrt>},
  {"tan", 1, 1, real<::tan>},
  {"tanh", 1, 1, real<::tanh>},
};

} // namespace

function_family math_functions() { return math_table; }

} // namespace troupe::rules::sql
