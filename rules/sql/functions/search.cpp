// Looking for bytes in bytes, in linear time: a sender may choose both.

#include "rules/sql/functions/call.hpp"

#include <bitset>
#include <cstring>

namespace troupe::rules::sql {

namespace {

constexpr auto nowhere = std::string_view::npos;

std::size_t find_first(std::string_view text, std::string_view wanted) {
  const auto* found = static_cast<const char*>(
    ::memmem(text.data(), text.size(), wanted.data(), wanted.size()));
  return found == nullptr ? nowhere : found - text.data();
}

std::size_t find_last(std::string_view text, std::string_view wanted) {
  const auto from_end = find_first(std::string{text.rbegin(), text.rend()},
                                   std::string{wanted.rbegin(), wanted.rend()});
  return from_end == nowhere ? nowhere : text.size() - from_end - wanted.size();
}

/// Cuts argument 0 at argument 1, and calls `take(part, is_last)` for each
/// part.
/// @param where  starts with "leading" or "trailing" for only one cut.
template <class Take>
void cut(const call& in, std::string_view where, Take take) {
  auto rest = in.text(0);
  const auto separator = in.text(1);
  const bool from_end = where.starts_with("trailing");
  const bool once = from_end || where.starts_with("leading");
  for (bool more = !separator.empty(); more; more = !once) {
    const auto at =
      from_end ? find_last(rest, separator) : find_first(rest, separator);
    if (at == nowhere)
      break;
    take(rest.substr(0, at), false);
    rest.remove_prefix(at + separator.size());
  }
  take(rest, true);
}

value split(const call& in) {
  const auto how = in.text_or(2, "");
  array_builder parts{in.memory()};
  cut(in, how, [&](std::string_view part, bool) {
    if (!part.empty() || how.ends_with("notrim"))
      parts.add(value::text(part));
  });
  return parts.finish();
}

value replaced(const call& in) {
  in.note_cost_from(2);
  const auto replacement = in.text(2);
  std::string out;
  cut(in, in.text_or(3, "all"), [&](std::string_view part, bool is_last) {
    append_bounded(out, part);
    if (!is_last)
      append_bounded(out, replacement);
  });
  return in.result(out);
}

value tokens(const call& in) {
  std::bitset<256> separates;
  for (const unsigned char byte : in.text(1))
    separates.set(byte);
  if (in.size() == 3)
    separates.set('\r').set('\n');
  const auto text = in.text(0);
  array_builder parts{in.memory()};
  for (std::size_t start = 0, at = 0; at <= text.size(); ++at) {
    if (at < text.size() && !separates[bytes_of(text)[at]])
      continue;
    if (at > start)
      parts.add(value::text(text.substr(start, at - start)));
    start = at + 1;
  }
  return parts.finish();
}

value from_match_on(const call& in) {
  const auto text = in.text(0);
  const auto at = in.text_or(2, "leading") == "leading"
                    ? find_first(text, in.text(1))
                    : find_last(text, in.text(1));
  return value::text(at == nowhere ? "" : text.substr(at));
}

value without_prefix(const call& in) {
  const auto text = in.text(0);
  return value::text(text.starts_with(in.text(1)) ? text.substr(in[1].size())
                                                  : text);
}

constexpr function search_table[] = {
  {"split",
   2,
   3,
   split,
   {"", "", "notrim, leading, leading_notrim, trailing, trailing_notrim"}},
  {"tokens", 2, 3, tokens, {"", "", "nocrlf"}},
  {"replace", 3, 4, replaced, {"", "", "", "all, leading, trailing"}},
  {"find", 2, 3, from_match_on, {"", "", "leading, trailing"}},
  {"rm_prefix", 2, 2, without_prefix},
};

} // namespace

function_family search_functions() { return search_table; }

} // namespace troupe::rules::sql
