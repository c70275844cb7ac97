#include "base/ascii.hpp"

#include <boost/url/grammar/ci_string.hpp>

#include <algorithm>

namespace troupe::base {

namespace {

namespace grammar = boost::urls::grammar;

constexpr auto is_same_letter = [](char a, char b) {
  return grammar::to_lower(a) == grammar::to_lower(b);
};

} // namespace

std::string lower_case(std::string_view text) {
  std::string lower{text};
  std::ranges::transform(lower, lower.begin(), grammar::to_lower);
  return lower;
}

std::string upper_case(std::string_view text) {
  std::string upper{text};
  std::ranges::transform(upper, upper.begin(), grammar::to_upper);
  return upper;
}

bool equal_ignoring_case(std::string_view a, std::string_view b) noexcept {
  return std::ranges::equal(a, b, is_same_letter);
}

bool contains_ignoring_case(std::string_view text,
                            std::string_view part) noexcept {
  return std::ranges::contains_subrange(text, part, is_same_letter);
}

std::string_view trimmed(std::string_view text,
                         std::string_view blanks) noexcept {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

} // namespace troupe::base
