// Bits of integers, and numbers out of binary payloads.

#include "rules/sql/functions/call.hpp"

#include <algorithm>
#include <cmath>
#include <functional>

namespace troupe::rules::sql {

namespace {

template <class Operator>
value bitwise(const call& in) {
  return value::integer(Operator{}(in.integer(0), in.integer(1)));
}

/// @tparam Direction  1 to the left, -1 to the right.
template <int Direction>
value shifted(const call& in) {
  const auto x = in.integer(0);
  const auto left =
    Direction * std::clamp<std::int64_t>(in.integer(1), -64, 64);
  if (x == 0)
    return in[0];
  if (left <= 0)
    return value::integer(x >> std::min<std::int64_t>(-left, 63));
  const auto result =
    left == 64
      ? 0
      : static_cast<std::int64_t>(static_cast<std::uint64_t>(x) << left);
  if (result == 0 || result >> left != x)
    fail_overflow();
  return value::integer(result);
}

/// A run of bits; the first is the highest of its byte.
struct bit_field {
  std::string_view bytes;
  std::size_t start;
  std::size_t size;

  /// At most 8 bits, from `offset` within the field.
  std::uint64_t group_at(std::size_t offset) const {
    std::uint64_t bits = 0;
    for (auto i = start + offset; i < start + std::min(offset + 8, size); ++i)
      bits = bits << 1 | (bytes_of(bytes)[i / 8] >> (7 - i % 8) & 1);
    return bits;
  }

  std::uint64_t as_unsigned(bool is_little_endian) const {
    if (size > 64)
      fail("a number has at most 64 bits; take longer fields as 'bits'");
    std::uint64_t bits = 0;
    for (std::size_t at = 0; at < size; at += 8)
      bits = is_little_endian
               ? bits | group_at(at) << at
               : bits << std::min<std::size_t>(8, size - at) | group_at(at);
    return bits;
  }

  std::string as_bytes() const {
    if (size % 8 != 0)
      fail("'bits' must be whole bytes; take other fields as 'integer'");
    std::string result;
    for (std::size_t at = 0; at < size; at += 8)
      result += static_cast<char>(group_at(at));
    return result;
  }
};

/// IEEE 754, in half, single or double precision.
double float_of(std::uint64_t bits, std::size_t size) {
  if (size == 64)
    return std::bit_cast<double>(bits);
  if (size == 32)
    return std::bit_cast<float>(static_cast<std::uint32_t>(bits));
  if (size != 16)
    fail("a float has 16, 32 or 64 bits");
  const auto exponent = static_cast<int>(bits >> 10 & 31);
  const auto significand = (bits & 1023) | (exponent == 0 ? 0 : 1024);
  const auto magnitude =
    exponent == 31 ? HUGE_VAL
                   : std::ldexp(significand, std::max(exponent, 1) - 25);
  return bits >> 15 == 0 ? magnitude : -magnitude;
}

value integer_of(std::uint64_t bits, std::size_t size, bool is_signed) {
  if (is_signed && size > 0)
    return value::integer(static_cast<std::int64_t>(bits << (64 - size))
                          >> (64 - size));
  if (bits > INT64_MAX)
    fail_overflow();
  return value::integer(bits);
}

value subbits(const call& in) {
  const auto total = 8 * std::ssize(in.text(0));
  const auto first = in.size() == 2 ? 1 : in.integer(1);
  const auto wanted = in.integer(in.size() == 2 ? 1 : 2);
  if (first < 1 || first > total)
    return {};
  const auto rest = total - first + 1;
  const bit_field bits{
    in.text(0), static_cast<std::size_t>(first - 1),
    static_cast<std::size_t>(wanted < 0 ? rest : std::min(wanted, rest))};
  const auto type = in.text_or(3, "integer");
  if (type == "bits")
    return in.result(bits.as_bytes());
  const auto number = bits.as_unsigned(in.text_or(5, "big") == "little");
  if (type == "float")
    return finite(float_of(number, bits.size));
  return integer_of(number, bits.size, in.text_or(4, "unsigned") == "signed");
}

constexpr function bit_table[] = {
  {"bitnot", 1, 1,
   [](const call& in) { return value::integer(~in.integer(0)); }},
  {"bitand", 2, 2, bitwise<std::bit_and<>>},
  {"bitor", 2, 2, bitwise<std::bit_or<>>},
  {"bitxor", 2, 2, bitwise<std::bit_xor<>>},
  {"bitsl", 2, 2, shifted<1>},
  {"bitsr", 2, 2, shifted<-1>},
  {"bitsize", 1, 1,
   [](const call& in) { return value::integer(8 * in.text(0).size()); }},
  {"bytesize", 1, 1,
   [](const call& in) { return value::integer(in.text(0).size()); }},
  {"subbits",
   2,
   6,
   subbits,
   {"", "", "", "integer, float, bits", "unsigned, signed", "big, little"}},
};

} // namespace

function_family bit_functions() { return bit_table; }

} // namespace troupe::rules::sql
