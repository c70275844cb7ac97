#include "rules/sql/long_numbers.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace troupe::rules::sql {

namespace {

bool is_decimal_digit(char x) { return x >= '0' && x <= '9'; }

bool are_digits(std::string_view text) {
  return !text.empty()
         && std::all_of(text.begin(), text.end(), is_decimal_digit);
}

template <class Number>
bool is_in_range_of(std::string_view text) {
  Number x = 0;
  return std::from_chars(text.data(), text.data() + text.size(), x).ec
         == std::errc{};
}

bool is_long_decimal(std::string_view whole, std::string_view fraction) {
  fraction = fraction.substr(0, fraction.find_last_not_of('0') + 1);
  const auto significant =
    whole == "0"
      ? fraction.size()
          - std::min(fraction.size(), fraction.find_first_not_of('0'))
    : fraction.empty() ? whole.find_last_not_of('0') + 1
                       : whole.size() + fraction.size();
  return significant > 17 || (significant > 15 && fraction.size() <= 4);
}

bool has_long_run_of_digits(std::string_view text) {
  const auto in_run = [&](std::size_t at) {
    return is_decimal_digit(text[at]) || text[at] == '.';
  };
  for (auto end = long_number_size_min; end <= text.size();) {
    auto begin = end;
    while (end - begin < long_number_size_min && in_run(begin - 1))
      --begin;
    if (end - begin == long_number_size_min)
      return true;
    end = begin + long_number_size_min;
  }
  return false;
}

/// Multiplies a number by `from` and adds `digit`. The number is in base `to`,
/// least significant digit first.
void shift_in(std::string& number, unsigned digit, unsigned from, unsigned to) {
  for (auto& place : number) {
    digit += static_cast<unsigned char>(place) * from;
    place = static_cast<char>(digit % to);
    digit /= to;
  }
  for (; digit != 0; digit /= to)
    number += static_cast<char>(digit % to);
}

} // namespace

std::optional<value> long_number(std::string_view text) noexcept {
  if (text.size() < long_number_size_min)
    return std::nullopt;
  const auto magnitude = text.substr(text.starts_with('-') ? 1 : 0);
  const auto point = magnitude.find('.');
  const auto whole = magnitude.substr(0, point);
  if (!are_digits(whole) || (whole.size() > 1 && whole.front() == '0'))
    return std::nullopt;
  if (point == std::string_view::npos) {
    if (is_in_range_of<std::int64_t>(text) || !is_in_range_of<double>(text))
      return std::nullopt;
    return value::big_integer(text);
  }
  const auto fraction = magnitude.substr(point + 1);
  if (!is_long_decimal(whole, fraction) || !are_digits(fraction)
      || !is_in_range_of<double>(text))
    return std::nullopt;
  return value::long_decimal(text);
}

std::vector<std::string_view> long_numbers_in(std::string_view json) {
  std::vector<std::string_view> found;
  if (!has_long_run_of_digits(json))
    return found;
  const auto is_of_number = [](char x) {
    return is_decimal_digit(x) || x == '.' || x == '-' || x == '+' || x == 'e'
           || x == 'E';
  };
  for (std::size_t at = 0; at < json.size();) {
    const auto begin = at++;
    if (json[begin] == '"') {
      while (at < json.size() && json[at] != '"')
        at += json[at] == '\\' ? 2 : 1;
      ++at;
    } else if (is_of_number(json[begin])) {
      while (at < json.size() && is_of_number(json[at]))
        ++at;
      if (const auto number = json.substr(begin, at - begin);
          long_number(number))
        found.push_back(number);
    }
  }
  return found;
}

bool is_rounded_as_double(value number) {
  const auto nearest = number.as_floating();
  if (number.is_floating() || std::abs(nearest) < 0x1p53)
    return false;
  char digits[320]; // the greatest double has 309
  const std::string_view exact{digits,
                               std::to_chars(digits, std::end(digits), nearest,
                                             std::chars_format::fixed, 0)
                                 .ptr};
  return number.is_integer() ? exact != std::to_string(number.as_integer())
                             : exact != number.as_text();
}

std::strong_ordering order_big_integers(value a, value b) noexcept {
  const bool is_negative = a.as_text().starts_with('-');
  if (is_negative != b.as_text().starts_with('-'))
    return is_negative ? std::strong_ordering::less
                       : std::strong_ordering::greater;
  if (is_negative)
    std::swap(a, b);
  return a.size() != b.size() ? a.size() <=> b.size()
                              : a.as_text() <=> b.as_text();
}

std::string magnitude_of(value big_integer) {
  std::string bytes;
  for (const char digit : big_integer.as_text())
    if (digit != '-')
      shift_in(bytes, static_cast<unsigned>(digit - '0'), 10, 256);
  return bytes;
}

std::string digits_of_magnitude(std::string_view bytes) {
  std::string digits;
  for (auto i = bytes.size(); i-- > 0;)
    shift_in(digits, static_cast<unsigned char>(bytes[i]), 256, 10);
  for (auto& digit : digits)
    digit = static_cast<char>('0' + digit);
  std::reverse(digits.begin(), digits.end());
  return digits.empty() ? "0" : digits;
}

} // namespace troupe::rules::sql
