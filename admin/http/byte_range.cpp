#include "admin/http/byte_range.hpp"

#include <boost/algorithm/string/predicate.hpp>

#include <algorithm>
#include <charconv>
#include <limits>
#include <optional>

namespace troupe::admin {

namespace {

constexpr auto byte_position_max = std::numeric_limits<std::uint64_t>::max();

/// A number beyond 64 bits is valid, and lies behind the end of every file.
std::optional<std::uint64_t> byte_position(std::string_view digits) {
  if (digits.empty() || digits.find_first_not_of("0123456789") != digits.npos)
    return std::nullopt;
  auto position = byte_position_max;
  std::from_chars(digits.data(), digits.data() + digits.size(), position);
  return position;
}

} // namespace

byte_range parse_byte_range(std::string_view header, std::uint64_t file_size) {
  using kind = byte_range::kind;
  constexpr std::string_view unit = "bytes=";
  const byte_range whole{kind::whole, 0, file_size};
  const auto dash = header.find('-');
  if (!boost::istarts_with(header, unit) || dash == header.npos)
    return whole;
  const auto before = header.substr(unit.size(), dash - unit.size());
  const auto after = header.substr(dash + 1);
  if (before.empty()) {
    const auto suffix = byte_position(after);
    if (!suffix)
      return whole;
    const auto size = std::min(*suffix, file_size);
    if (size == 0)
      return {kind::unsatisfiable};
    return {kind::partial, file_size - size, size};
  }
  const auto first = byte_position(before);
  const auto last =
    after.empty() ? std::optional{byte_position_max} : byte_position(after);
  if (!first || !last || *last < *first)
    return whole;
  if (*first >= file_size)
    return {kind::unsatisfiable};
  return {kind::partial, *first, std::min(*last, file_size - 1) - *first + 1};
}

} // namespace troupe::admin
