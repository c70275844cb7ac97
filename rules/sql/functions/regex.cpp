// Regular expressions, over bytes as in EMQX, by RE2, which never backtracks.

#include "rules/sql/functions/call.hpp"
#include "rules/sql/pattern_search.hpp"

#include <charconv>
#include <re2/re2.h>

namespace troupe::rules::sql {

namespace {

constexpr std::size_t pattern_size_max = 8192;
constexpr std::int64_t pattern_memory_max = 1 << 20;
/// A match cannot be interrupted. At worst it takes a step for each byte of the
/// text and each instruction of the pattern: about a second for this many.
constexpr std::size_t match_steps_max = 200'000'000;

std::shared_ptr<const RE2> compile_pattern(std::string_view source) {
  if (source.size() > pattern_size_max)
    fail("a regular expression has at most " + std::to_string(pattern_size_max)
         + " bytes");
  RE2::Options options{RE2::Latin1};
  options.set_log_errors(false);
  options.set_max_mem(pattern_memory_max);
  auto pattern = std::make_shared<const RE2>(
    re2::StringPiece{source.data(), source.size()}, options);
  if (!pattern->ok())
    fail("the regular expression does not compile ("
         + pattern->error().substr(0, 100)
         + "); use the syntax of RE2, which has no backreferences and no "
           "lookaround");
  return pattern;
}

bool prepare_pattern(expression& site) {
  if (site.operands[1].is_constant_text())
    site.pattern = compile_pattern(site.operands[1].constant.as_text());
  return site.pattern != nullptr;
}

/// Searches argument 0 for the pattern in argument 1.
class matcher {
public:
  matcher(const call& in, bool with_groups)
    : limits_{in.limits()},
      text_{in.text(0)},
      pattern_{in.site().pattern.get()} {
    if (pattern_ == nullptr) {
      in.note_cost_from(1);
      limits_.spend(pattern_memory_max);
      compiled_ = compile_pattern(in.text(1));
      pattern_ = compiled_.get();
    }
    if (with_groups)
      groups_.resize(1 + pattern_->NumberOfCapturingGroups());
    // Each step may copy the positions of all groups.
    steps_per_byte_ = pattern_->ProgramSize() * (1 + groups_.size() / 8);
    if (text_.size() > match_steps_max / steps_per_byte_) {
      limits_.spend(match_steps_max); // For a validation, it is not judged.
      fail("the text is too long for a regular expression of this size");
    }
  }

  bool find(std::size_t from) {
    if (groups_.empty() && from == 0)
      return search_within(limits_, *pattern_, text_);
    limits_.spend((text_.size() - from) * steps_per_byte_);
    return pattern_->Match({text_.data(), text_.size()}, from, text_.size(),
                           RE2::UNANCHORED, groups_.data(), groups_.size());
  }

  /// Group 0 is the whole match.
  std::string_view group(std::size_t i) const {
    return i < groups_.size()
             ? std::string_view{groups_[i].data(), groups_[i].size()}
             : "";
  }

  /// Up to the last that took part in the match.
  std::size_t group_count() const {
    auto count = groups_.size();
    while (count > 0 && groups_[count - 1].data() == nullptr)
      --count;
    return count;
  }

private:
  budget& limits_;
  std::string_view text_;
  const RE2* pattern_;
  std::shared_ptr<const RE2> compiled_;
  std::vector<re2::StringPiece> groups_;
  std::size_t steps_per_byte_ = 0;
};

/// Takes `1`, `g1` or `g{1}` from the front of `rest`, if it is there.
std::optional<std::size_t> take_group_number(std::string_view& rest) {
  const bool has_braces = rest.starts_with("g{");
  const auto* digits = rest.data()
                       + (has_braces              ? 2
                          : rest.starts_with('g') ? 1
                                                  : 0);
  std::size_t number = 0;
  const auto read = std::from_chars(digits, rest.data() + rest.size(), number);
  if (read.ec != std::errc{})
    return std::nullopt;
  rest.remove_prefix(read.ptr - rest.data());
  if (has_braces && rest.starts_with('}'))
    rest.remove_prefix(1);
  return number;
}

/// As in Erlang: `&` is the match, `\1` a group, `\&` an ampersand.
void append_replacement(std::string& out, std::string_view rest,
                        const matcher& found) {
  while (!rest.empty()) {
    const bool is_escaped = rest.size() > 1 && rest[0] == '\\';
    rest.remove_prefix(is_escaped ? 1 : 0);
    if (const auto number =
          is_escaped ? take_group_number(rest) : std::nullopt) {
      append_bounded(out, found.group(*number));
    } else {
      append_bounded(out, rest[0] == '&' && !is_escaped ? found.group(0)
                                                        : rest.substr(0, 1));
      rest.remove_prefix(1);
    }
  }
}

value regex_match(const call& in) {
  return value::boolean(matcher{in, false}.find(0));
}

value regex_replace(const call& in) {
  in.note_cost_from(2);
  const auto text = in.text(0);
  const auto replacement = in.text(2);
  matcher found{in, true};
  std::string out;
  std::size_t copied = 0;
  for (std::size_t from = 0; from <= text.size() && found.find(from);) {
    in.limits().spend(replacement.size());
    const auto match = found.group(0);
    const std::size_t start = match.data() - text.data();
    out += text.substr(copied, start - copied);
    append_replacement(out, replacement, found);
    copied = start + match.size();
    from = copied + (match.empty() ? 1 : 0);
  }
  return in.result(out.append(text.substr(copied)));
}

value regex_extract(const call& in) {
  matcher found{in, true};
  const auto count = found.find(0) ? found.group_count() : 0;
  array_builder groups{in.memory(), count};
  for (std::size_t i = 1; i < count; ++i)
    groups.add(value::text(found.group(i)));
  return groups.finish();
}

constexpr function regex_table[] = {
  {"regex_match", 2, 2, regex_match, {}, prepare_pattern},
  {"regex_replace", 3, 3, regex_replace, {}, prepare_pattern},
  {"regex_extract", 2, 2, regex_extract, {}, prepare_pattern},
};

} // namespace

function_family regex_functions() { return regex_table; }

} // namespace troupe::rules::sql
