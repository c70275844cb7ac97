#include "protocol/topic_keys.hpp"

#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <utility>

namespace troupe::protocol {

namespace {

/// Returns the level that begins at `at`, and moves `at` to the next one.
std::string_view take_key_level(std::string_view text,
                                std::size_t& at) noexcept {
  const auto end = std::min(text.find('/', at), text.size());
  const std::string_view level{text.data() + at, end - at};
  at = end + 1;
  return level;
}

std::vector<std::string> split_key_pattern(std::string_view pattern) {
  std::vector<std::string> levels;
  for (std::size_t at = 0; at <= pattern.size();)
    levels.emplace_back(take_key_level(pattern, at));
  return levels;
}

std::string_view problem_of_key_pattern(std::string_view pattern) {
  const auto needs_escape = [](unsigned char c) {
    return c <= ' ' || c == 0x7F || c == '"' || c == '\\';
  };
  if (pattern.empty())
    return "is empty";
  if (!is_valid_utf8(pattern)
      || std::any_of(pattern.begin(), pattern.end(), needs_escape))
    return "has a space, a quote, a backslash or an unprintable character";
  if (pattern.starts_with('$'))
    return "begins with $, and such topics cannot have a key";
  const auto levels = split_key_pattern(pattern);
  if (pattern.find('#') != std::string_view::npos || levels.back() == "*"
      || levels.back().empty())
    return "must have no # and must end with + or a name: a pattern covers all "
           "topics below it";
  for (const auto& level : levels)
    if (level.size() > 1 && level.find_first_of("+*") != std::string::npos)
      return "has a + or * that is not a whole level";
  return {};
}

enum class key_match : std::uint8_t {
  no_topic,
  one_key,   ///< All topics of the filter match, and have the same key.
  undecided, ///< It depends on the levels at the filter's wildcards.
};

key_match match_key_levels(const std::vector<std::string>& pattern,
                           std::string_view filter,
                           std::uint64_t& hash) noexcept {
  auto found = key_match::one_key;
  std::size_t at = 0;
  for (const std::string_view wanted : pattern) {
    if (at > filter.size())
      return key_match::no_topic;
    const auto level = take_key_level(filter, at);
    if (level == "#")
      return key_match::undecided;
    if (wanted == "*")
      continue;
    if (level == "+")
      found = key_match::undecided;
    else if (wanted == "+")
      hash = hash64(level, hash);
    else if (wanted != level)
      return key_match::no_topic;
  }
  return found;
}

} // namespace

topic_keys::topic_keys(std::vector<std::string> patterns)
  : patterns_(std::move(patterns)) {
  for (const char* prefix : {"", "+/"})
    for (const auto& pattern : patterns_)
      parsed_.push_back({split_key_pattern(prefix + pattern),
                         has_wildcard(pattern) ? 0 : hash64(pattern)});
}

std::string topic_keys::problem_of(const std::vector<std::string>& patterns) {
  // Each message is compared with the patterns, and nodes send them in their
  // handshake.
  constexpr std::size_t patterns_max = 32;
  constexpr std::size_t bytes_max = 1'024;
  std::size_t bytes = 0;
  for (const auto& pattern : patterns) {
    if (const auto problem = problem_of_key_pattern(pattern); !problem.empty())
      return "the pattern \"" + printable(pattern) + "\" "
             + std::string{problem};
    bytes += pattern.size();
  }
  if (patterns.size() > patterns_max || bytes > bytes_max)
    return "at most 32 patterns with 1024 bytes in all are allowed";
  return {};
}

std::optional<std::uint64_t>
topic_keys::find_key(std::string_view filter) const noexcept {
  if (filter.starts_with('$'))
    return std::nullopt;
  for (const auto& pattern : parsed_) {
    auto hash = pattern.seed;
    const auto found = match_key_levels(pattern.levels, filter, hash);
    if (found == key_match::one_key)
      return hash;
    if (found == key_match::undecided)
      break;
  }
  return std::nullopt;
}

} // namespace troupe::protocol
